// The seed of the unit tier's generated tests, where `PLANE3_PROPERTY_SEED` names one: that of a failure, to
// repeat it, or that of a landing, which then judges the same tree the same way each time.
import * as fc from 'fast-check';

const text = process.env.PLANE3_PROPERTY_SEED ?? '';
if (!/^(-?\d{1,10})?$/.test(text)) throw new Error(`PLANE3_PROPERTY_SEED is no seed: ${text}`);
if (text !== '') fc.configureGlobal({ seed: Number(text) });
