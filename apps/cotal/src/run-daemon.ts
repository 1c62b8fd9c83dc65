import { runDeliveryd, type SettingsInput } from '@plane3/deliveryd';
import { chosenPlace } from './context.ts';

/** The daemon finds its mesh as every verb does; what is no text is refused with the other settings. */
const placeOf = ({ root, space }: SettingsInput): SettingsInput =>
  chosenPlace({
    root: typeof root === 'string' ? root : undefined,
    space: typeof space === 'string' ? space : undefined,
  });

/** `cotal deliver`; answers the exit code. */
export const runDaemon = (argv: readonly string[]): Promise<number> => runDeliveryd(argv, placeOf);
