// SPDX-License-Identifier: MPL-2.0
// The application shell: URLs, session, navigation, search and keyboard shortcuts. Imports no page.

export { type Actor, useActor } from './action.ts';
export { apiLink, apiSocket, go, pageOf, region, segment, setQuery, to, useAddress } from './address.ts';
export { type Frame, useFrame, useTitle } from './context.ts';
export { GuardedButton } from './guarded-button.tsx';
export { type May, useMay } from './may.ts';
export type { PageEntry, PageProps } from './page.ts';
export { ProblemNotice, problemOf, problemText } from './problem.tsx';
export { client, type Who } from './session/session.ts';
