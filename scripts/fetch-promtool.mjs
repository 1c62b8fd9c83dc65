// For the tests of the alert rules. Not in the bootstrap: it is 19 MB that no user of a mesh needs (ADR 116).
import { fetchFromDebian } from './debian-programs.mjs';

console.error(`Debian's ${fetchFromDebian('promtool')}`);
