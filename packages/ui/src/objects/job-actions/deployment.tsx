// SPDX-License-Identifier: MPL-2.0
// Dialogs to promote or fail a deployment.

import { type Deployment, routes } from '@serai/api';
import type { JSX } from 'preact';
import { client, useActor } from '../../app/index.ts';
import { Confirm } from '../../design/index.ts';
import { actionTexts as texts } from '../../strings/objects.ts';

interface DeploymentProps {
  readonly deployment: Deployment;
  readonly onClose: () => void;
}

/** Confirmation dialog that promotes all canaries of a deployment. */
export function PromoteDeployment({ deployment, onClose }: DeploymentProps): JSX.Element {
  const { change } = useActor();
  const groups = Object.values(deployment.TaskGroups ?? {});
  const canaries = groups.reduce((sum, { DesiredCanaries }) => sum + DesiredCanaries, 0);
  const total = groups.reduce((sum, { DesiredTotal }) => sum + DesiredTotal, 0);
  const body = { DeploymentID: deployment.ID, All: true, Groups: null };
  return (
    <Confirm
      title={texts.promoteTitle(deployment.JobID)}
      action={texts.promote}
      run={() =>
        change(
          () => client().value(routes.deployments.promote, { params: { id: deployment.ID }, body }),
          texts.promoted,
        )
      }
      onClose={onClose}
    >
      <p>{texts.promoteHits(canaries, Math.max(0, total - canaries))}</p>
    </Confirm>
  );
}

/** Confirmation dialog that marks a deployment as failed. */
export function FailDeployment({ deployment, onClose }: DeploymentProps): JSX.Element {
  const { change } = useActor();
  const revertsItself = Object.values(deployment.TaskGroups ?? {}).some(({ AutoRevert }) => AutoRevert);
  return (
    <Confirm
      title={texts.failTitle(deployment.JobID)}
      action={texts.fail}
      danger
      run={() =>
        change(() => client().value(routes.deployments.fail, { params: { id: deployment.ID } }), texts.failed)
      }
      onClose={onClose}
    >
      <p>{texts.failHits(revertsItself)}</p>
    </Confirm>
  );
}
