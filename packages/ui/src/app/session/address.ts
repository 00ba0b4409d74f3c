// SPDX-License-Identifier: MPL-2.0
// Where the UI and its API are. The base path comes from the script's URL, so the UI works under any proxy path.

/** Base path of the UI, such as `/prefix/ui/`. Scripts are in its `assets` directory. */
export const rootPath = new URL('..', import.meta.url).pathname;
/** Path prefix of the HTTP API: the part before `/v1/`, or '' without a proxy prefix. */
export const apiRoot = rootPath.replace(/\/ui\/$/, '');

/** Returns the cluster region that the web UI's URL selects, or '' for the agent's own. Every link preserves it. */
export const region = (): string => new URLSearchParams(globalThis.location?.search).get('region') ?? '';
