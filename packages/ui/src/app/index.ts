// SPDX-License-Identifier: MPL-2.0
// The application shell: URLs, session, navigation, search and keyboard shortcuts. Imports no page.

export { findExisting, useClusterActions, wasSignedOut } from './action.ts';
export { useFrame, useTitle } from './context.ts';
export { DiscardDraft } from './draft-status.tsx';
export { type Draft, useDraft } from './drafts.ts';
export { GuardedButton, IfPermitted } from './guarded-button.tsx';
export {
  apiSocketUrl,
  apiUrl,
  confirmLeaving,
  encodePathSegment,
  guardLeaving,
  linkTo,
  navigate,
  region,
  setQuery,
  to,
  useLocation,
} from './location.ts';
export { NamespaceSelect, useHomeNamespace } from './namespace-select.tsx';
export type { PageEntry, PageProps } from './page.ts';
export { usePermissions, useUsableTabs } from './permissions.ts';
export { ProblemNotice, problemMessage } from './problem.tsx';
export { client } from './session/session.ts';
