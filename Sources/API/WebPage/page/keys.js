// Names of keys.

export const parent = (key) => key.slice(0, key.lastIndexOf('/')) || '/';
export const below = (key) => (key === '/' ? '/' : `${key}/`);
export const nameIn = (key) => key.slice(key.lastIndexOf('/') + 1);

/** The part of the page's address that opens a key. */
export const addressOf = (key) => `#${encodeURI(key)}`;
