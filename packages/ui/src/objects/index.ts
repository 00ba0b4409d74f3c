// SPDX-License-Identifier: MPL-2.0
// Components and actions for API objects that several pages share. Imports the application shell but no page.

export { AllocationTable, shortId } from './allocation-table.tsx';
export { ConfirmDeletion, useWriteGuard } from './change-impact.tsx';
export { ChangeLine, changeKey, isNamespacedKind } from './change-line.tsx';
export { changeCount, diffSummary } from './diff/diff-lines.ts';
export { JobDiffView } from './diff/job-diff.tsx';
export { evaluationColumns } from './evaluation-columns.tsx';
export { gitCommitBadge } from './git-commit.ts';
export { imageName, imageReference } from './image-name.ts';
export { isEventIssue, issueTone } from './issues.ts';
export { FailDeployment, PromoteDeployment } from './job-actions/deployment.tsx';
export { usePolicyOverride } from './job-actions/policy-override.tsx';
export { RestartJob } from './job-actions/restart.tsx';
export { RevertJob } from './job-actions/revert.tsx';
export { rescheduleJob, StartJobButton } from './job-actions/start.tsx';
export { StopJob } from './job-actions/stop.tsx';
export type { JobTarget } from './job-actions/target.ts';
export { Loaded } from './loaded.tsx';
export { NamespaceFilter } from './namespace-filter.tsx';
export { CancelOperation, operationActivity, operationBadge, statusBadge } from './operation.tsx';
export { ServiceInstances, type ShownInstance } from './service-instances.tsx';
export {
  allocationState,
  changeTone,
  deploymentState,
  jobSegments,
  jobState,
  lastFailedExit,
  nodeState,
  taskState,
} from './state.ts';
