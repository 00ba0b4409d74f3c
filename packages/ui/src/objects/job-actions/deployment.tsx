// SPDX-License-Identifier: MPL-2.0
// Dialogs to promote or fail a deployment.

import { type Deployment, routes } from '@serai/api';
import type { JSX } from 'preact';
import { client, useClusterActions } from '../../app/index.ts';
import { ConfirmDialog } from '../../design/index.ts';
import { usePinned } from '../../live/index.ts';
import { inNamespace } from '../../strings/design.ts';
import { actionStrings as strings } from '../../strings/objects.ts';

interface DeploymentProps {
  readonly deployment: Deployment;
  readonly onClose: () => void;
}

/** Follows the deployment that a dialog was opened for, and ignores one that replaces it. */
function useOpenedDeployment(latest: Deployment): Deployment {
  const opened = usePinned(latest);
  return opened.ID === latest.ID ? latest : opened;
}

/** Confirmation dialog that promotes all canaries of a deployment. */
export function PromoteDeployment({ deployment: latest, onClose }: DeploymentProps): JSX.Element {
  const deployment = useOpenedDeployment(latest);
  const { change } = useClusterActions();
  const groups = Object.values(deployment.TaskGroups ?? {}).filter(
    ({ DesiredCanaries }) => DesiredCanaries > 0,
  );
  const healthy = groups.reduce(
    (sum, group) => sum + Math.min(group.HealthyAllocs, group.DesiredCanaries),
    0,
  );
  const total = groups.reduce((sum, { DesiredTotal }) => sum + DesiredTotal, 0);
  const body = { DeploymentID: deployment.ID, All: true, Groups: null };
  return (
    <ConfirmDialog
      title={strings.promoteTitle(inNamespace(deployment.JobID, deployment.Namespace), deployment.JobVersion)}
      action={strings.promote}
      revision={latest.ID}
      run={() =>
        change(
          () =>
            client().value(routes.deployments.promote, {
              params: { id: deployment.ID },
              body,
              options: { namespace: deployment.Namespace },
            }),
          strings.promoted,
        )
      }
      onClose={onClose}
    >
      <p>{strings.promoteImpact(healthy, total)}</p>
    </ConfirmDialog>
  );
}

/** Confirmation dialog that marks a deployment as failed. */
export function FailDeployment({ deployment: latest, onClose }: DeploymentProps): JSX.Element {
  const deployment = useOpenedDeployment(latest);
  const { change } = useClusterActions();
  const revertsItself = Object.values(deployment.TaskGroups ?? {}).some(({ AutoRevert }) => AutoRevert);
  return (
    <ConfirmDialog
      title={strings.failTitle(inNamespace(deployment.JobID, deployment.Namespace), deployment.JobVersion)}
      action={strings.fail}
      revision={latest.ID}
      danger
      run={() =>
        change(
          () =>
            client().value(routes.deployments.fail, {
              params: { id: deployment.ID },
              options: { namespace: deployment.Namespace },
            }),
          strings.failed,
        )
      }
      onClose={onClose}
    >
      <p>{strings.failImpact(revertsItself)}</p>
    </ConfirmDialog>
  );
}
