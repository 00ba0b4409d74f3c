// SPDX-License-Identifier: MPL-2.0
// Docker Compose projects: reads their files, converts each service to a task group, and submits the job to the servers,
// which release it. Must not know about flags or terminals.

export { type ComposeProject, convertCompose } from './convert/convert.ts';
export { checkNoErrors, type Finding, findingsOf, shownFindings } from './convert/findings.ts';
export { type ComposeKeyRule, composeKeys, concealedKeys, publicKeys } from './convert/key-table.ts';
export { missingVariables } from './convert/missing-variables.ts';
export { convertPastedCompose } from './convert/pasted.ts';
export { defaultCpuMhz } from './convert/service.ts';
export { type ConvertedStack, releaseOptionsOf } from './convert/stack.ts';
export { copyFromBackup, copyFromContainer, copyIntoContainer } from './copy/copy.ts';
export { readLocalDockerSettings } from './docker/local-settings.ts';
export { parseEnvFile } from './read/env-file.ts';
export { composeNames } from './read/names.ts';
export {
  composeEnvFiles,
  composeFileNames,
  defaultEnvPaths,
  expandEnv,
  findComposeFiles,
  maxComposeBytes,
  projectFiles,
  readEnvText,
  readProjectEnv,
  requireInside,
} from './read/project.ts';
export { commandWords, isCutCommand } from './read/values.ts';
export { changedMountWarnings, remotePathWarnings } from './release/changed-mounts.ts';
export { composeConfig } from './release/config.ts';
export { composeJobOf } from './release/converted-job.ts';
export { selectServices, writesSharedData } from './release/declared-services.ts';
export { composeDown } from './release/down.ts';
export type { UpRequest } from './release/existing-project.ts';
export { hostSettingNotes } from './release/host-settings.ts';
export { otherFiles, type ReleaseLoss } from './release/losses.ts';
export { composeBuild, composePull } from './release/new-images.ts';
export { buildOnNode } from './release/node-build.ts';
export { previewRelease } from './release/preview.ts';
export { servicesOfProfiles } from './release/profiles.ts';
export { runDependencies, unreleasedImage, whyRunFromFiles } from './release/run-plan.ts';
export { withClusterValues } from './release/secrets.ts';
export {
  type ComposeSession,
  checkComposeOwner,
  findComposeJob,
  groupOfService,
  requireComposeJob,
} from './release/session.ts';
export { composeAddresses, composeUp, prepareRelease, type UpSession } from './release/up.ts';
