// SPDX-License-Identifier: MPL-2.0
// What the parts of the app page share.

import type { Project, ProjectStub } from '@serai/api';

/** The statuses of services that make an app unhealthy, the worst first. */
const problemStatuses = ['down', 'crashing', 'unhealthy', 'failing', 'degraded', 'starting'];

/** Returns the status to show for an app. An unhealthy one has that of its worst service. */
export function shownStatus({ Status, Services }: ProjectStub): string {
  const worst = problemStatuses.find((status) => Services?.some((each) => each.Status === status));
  const isUnserved = Services?.some((each) => each.Status === 'stopped' && each.StatusReason);
  return Status === 'unhealthy' ? (isUnserved ? 'down' : (worst ?? Status)) : Status;
}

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

/** Names an app's variable in a permission. */
export const variableOf = ({ VariablePath, Namespace }: Project): string =>
  `variable ${JSON.stringify(VariablePath)} of namespace ${JSON.stringify(Namespace)}`;
