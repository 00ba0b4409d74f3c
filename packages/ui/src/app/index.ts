// SPDX-License-Identifier: MPL-2.0
// The application shell: URLs, session, navigation, search and keyboard shortcuts. Imports no page.

export { type ClusterActions, useClusterActions } from './action.ts';
export { type FrameState, useFrame, useTitle } from './context.ts';
export { GuardedButton } from './guarded-button.tsx';
export {
  apiSocketUrl,
  apiUrl,
  encodePathSegment,
  linkTo,
  navigate,
  region,
  setQuery,
  to,
  useLocation,
} from './location.ts';
export type { PageEntry, PageProps } from './page.ts';
export { type Permissions, usePermissions } from './permissions.ts';
export { describeProblem, ProblemNotice, problemMessage } from './problem.tsx';
export { type CurrentUser, client } from './session/session.ts';
