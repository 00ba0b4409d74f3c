// SPDX-License-Identifier: MPL-2.0
// The intended differences from the recording of the last release. Each has an entry in the changelog.

/** `pattern` matches the replay's report: `command line: difference`. */
export const changes: readonly { readonly pattern: RegExp; readonly reason: string }[] = [];
