import manifest from '../../package.json' with { type: 'json' };

/** The bundler fills this in; sources that Node runs directly have none. */
declare const PROXWARDEN_VERSION: string | undefined;
export const VERSION = typeof PROXWARDEN_VERSION === 'string' ? PROXWARDEN_VERSION : manifest.version;
