// SPDX-License-Identifier: MPL-2.0
// The list of task hooks.

import type { Random } from '#base';
import type { DeviceSource } from '#drivers';
import type { AllocNetworks, Guests } from '#network';
import type { HostReader } from '../../host/host-reader.ts';
import type { CredentialNotices } from '../../identity/credential-notices.ts';
import type { IdentitySigner } from '../../identity/identity-signer.ts';
import type { TaskApi } from '../../identity/task-api.ts';
import type { EgressFeed } from '../../networks/egress-feed.ts';
import type { TaskHook } from '../../task/task-hook.ts';
import type { TemplateDependencies } from '../../templates/task-templates.ts';
import type { TaskVaults } from '../../vault/task-vaults.ts';
import type { CsiVolumes } from '../../volumes/open-csi.ts';
import { type ArtifactHookDependencies, artifactsHook } from './artifacts.ts';
import { catalogAddressHook } from './catalog-address.ts';
import { type ConnectNativeDependencies, connectNativeHook } from './connect-native.ts';
import { type ConsulTokenDependencies, consulTokenHook } from './consul-token.ts';
import { csiPluginHook } from './csi-plugin.ts';
import { type JobDependencyHookDependencies, jobDependenciesHook } from './dependencies.ts';
import { devicesHook } from './devices.ts';
import { dispatchPayloadHook } from './dispatch-payload.ts';
import { egressSourceHook } from './egress.ts';
import { envReferencesHook } from './env-references.ts';
import { guestSourceHook } from './guest-source.ts';
import { identityHooks } from './identity.ts';
import { listenersHook } from './listeners.ts';
import { networkHook } from './network.ts';
import { newVolumesHook } from './new-volumes.ts';
import { type ResolverHookDependencies, resolverHook } from './resolver.ts';
import { type SecretsHookDependencies, secretsHook } from './secrets.ts';
import { taskApiHook } from './task-api.ts';
import { taskDirHook } from './task-dir.ts';
import { taskUserHook } from './task-user.ts';
import { templatesHook } from './templates.ts';
import { unsupportedBlocksHook } from './unsupported-blocks.ts';
import { validateHook } from './validate.ts';
import { vaultHook } from './vault.ts';
import { type VolumeGateDependencies, volumeGateHook } from './volume-gate.ts';
import { volumeMountsHook } from './volume-mounts.ts';
import { volumeSeedsHook } from './volume-seeds.ts';

/**
 * The client services needed to build all task setup and teardown steps (hooks), such as those for artifacts and
 * templates. Each hook uses a subset.
 */
export interface TaskHookDependencies
  extends ArtifactHookDependencies,
    ConnectNativeDependencies,
    JobDependencyHookDependencies,
    ConsulTokenDependencies,
    SecretsHookDependencies,
    TemplateDependencies,
    ResolverHookDependencies,
    VolumeGateDependencies {
  readonly random: Random;
  /** The client's `options` map. */
  readonly options: Readonly<Record<string, string>>;
  readonly host: HostReader;
  readonly identities: IdentitySigner;
  readonly notices?: CredentialNotices | undefined;
  readonly vaults: TaskVaults;
  readonly csi: CsiVolumes;
  /** Undefined if the agent has no HTTP API that tasks can reach. */
  readonly taskApi: TaskApi | undefined;
  /** Undefined if all tasks use the host network. */
  readonly networks: AllocNetworks | undefined;
  readonly guests?: Guests | undefined;
  readonly outbound?: EgressFeed | undefined;
  /** Undefined if this client offers no devices. */
  readonly devices: DeviceSource | undefined;
}

/** Creates the task hooks in the order in which they run before each start. They are stopped in reverse order. */
export const taskHooks = (
  deps: TaskHookDependencies,
  identity = identityHooks(deps),
): readonly TaskHook[] => [
  validateHook(deps),
  unsupportedBlocksHook,
  jobDependenciesHook(deps),
  resolverHook(deps),
  networkHook(deps),
  guestSourceHook(deps),
  egressSourceHook(deps),
  listenersHook(deps),
  volumeGateHook(deps),
  newVolumesHook,
  volumeMountsHook(deps),
  csiPluginHook(deps),
  devicesHook(deps),
  taskDirHook,
  taskUserHook,
  identity.issue,
  vaultHook(deps),
  taskApiHook(deps),
  consulTokenHook(deps),
  catalogAddressHook(deps),
  connectNativeHook(deps),
  secretsHook(deps),
  envReferencesHook,
  dispatchPayloadHook,
  artifactsHook(deps),
  volumeSeedsHook(deps),
  templatesHook(deps),
  identity.refresh,
  // Again, because the variables that select a container's devices must win over those of an env template.
  devicesHook(deps),
];
