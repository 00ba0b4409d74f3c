// SPDX-License-Identifier: MPL-2.0
// The application shell: URLs, session, navigation, search and keyboard shortcuts. Imports no page.

export { type ClusterActions, useClusterActions } from './action.ts';
export { apiUrl, apiSocketUrl, navigate, linkTo, region, encodePathSegment, setQuery, to, useLocation } from './address.ts';
export { type FrameState, useFrame, useTitle } from './context.ts';
export { GuardedButton } from './guarded-button.tsx';
export { type Permissions, usePermissions } from './may.ts';
export type { PageEntry, PageProps } from './page.ts';
export { ProblemNotice, describeProblem, problemMessage } from './problem.tsx';
export { client, type CurrentUser } from './session/session.ts';
