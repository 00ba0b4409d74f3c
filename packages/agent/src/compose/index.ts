// SPDX-License-Identifier: MPL-2.0
// Docker Compose projects: reads their files, converts each service to a task group, and releases the job in three steps
// (inspect, plan, apply). Must not know about flags or terminals.

export { type ComposeProject, composeNames, convertCompose } from './convert/convert.ts';
export { type Finding, findingsOf, leadingFindings } from './convert/findings.ts';
export { convertPastedCompose } from './convert/pasted.ts';
export type { ConvertedStack } from './convert/stack.ts';
export { readLocalDockerSettings } from './docker/local-settings.ts';
export {
  composeEnvFiles,
  defaultEnvPaths,
  findComposeFiles,
  maxComposeBytes,
  projectFiles,
  readProjectEnv,
} from './read/project.ts';
export { composeRollback, groupOfService, scalingProblem } from './release/changes.ts';
export { composeJobOf } from './release/converted-job.ts';
export { composeDown } from './release/down.ts';
export { hostSettingNotes } from './release/host-settings.ts';
export { type ComposeSession, checkComposeOwner, requireComposeJob } from './release/session.ts';
export { errorExitCode } from './release/start.ts';
export { composeAddresses, composeUp, type UpSession } from './release/up.ts';
