// SPDX-License-Identifier: MPL-2.0
// What the parts of the app page share.

import type { Project } from '@serai/api';

/** The props of a part of the app page. */
export interface AppProps {
  readonly app: Project;
}

/** What identifies an app. */
export type AppName = Pick<Project, 'ID' | 'Namespace'>;

/** Builds the path parameter and namespace option for a route of an app or its job. */
export const appRouteInput = ({
  ID,
  Namespace,
}: AppName): {
  readonly params: { readonly id: string };
  readonly options: { readonly namespace: string };
} => ({ params: { id: ID }, options: { namespace: Namespace } });
