import { appConfig } from '../../tsup.app.config.ts';

export default appConfig();
