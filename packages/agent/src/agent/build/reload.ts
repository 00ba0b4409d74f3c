// SPDX-License-Identifier: MPL-2.0
// Applies a changed configuration to a running agent: all of its reloadable keys (reload/reloadable.ts), or none.

import type { AuditLog } from '#audit';
import { AppError, type Condition, type Logger } from '#base';
import type { AgentTls } from '#certs';
import type { Client } from '#client';
import type { DriverRegistry } from '#drivers';
import type { ReloadOverrides } from '#http';
import type { Server } from '#server';
import type { RunningCatalog } from '../consul/catalog-agent.ts';
import type { AgentOptions } from '../options.ts';
import {
  checkRecordedProtections,
  recordProtections,
  workloadWarnings,
} from '../protections/directory-record.ts';
import { unusedDowngrades } from '../protections/protections.ts';
import { checkDriverNames } from '../start-check/driver-names.ts';
import { checkPlugins } from '../task-drivers.ts';
import type { AgentBase } from './agent-base.ts';
import type { HttpPorts } from './http-ports.ts';

/** The components that a configuration reload updates. */
interface ReloadableComponents {
  readonly tls: AgentTls;
  readonly client: Client | undefined;
  readonly drivers: DriverRegistry | undefined;
  readonly server: Server | undefined;
  readonly auditLog: AuditLog | undefined;
  readonly catalog: RunningCatalog | undefined;
  readonly ports: HttpPorts;
}

/** Reloads the agent's configuration. Rejects, and changes nothing, if it is invalid. */
export type ReloadAgent = (overrides?: ReloadOverrides) => Promise<void>;

type Base = Pick<AgentBase, 'hub' | 'metrics' | 'config' | 'clock' | 'conditions'>;

const reloadCondition = 'config-reload';

/** Returns the condition of an agent whose reload failed. It names only the place, since the error may quote a secret. */
export function reloadFailure({ message }: AppError): Condition {
  const place = /^([^\n"]+?\.(?:hcl|json):\d+),/i.exec(message)?.[1];
  return {
    id: reloadCondition,
    what: `its configuration was not reloaded${place ? ` because of an error at ${place}` : ''}, and may keep it from restarting`,
    fix: "correct the error that the agent's log describes, and reload again",
    command: `kill -HUP ${process.pid}`,
  };
}

/** Returns the function that reloads an agent's configuration. Reloads run one at a time. */
export function createReloader(base: Base, parts: ReloadableComponents): ReloadAgent {
  const { hub, metrics, config, conditions } = base;
  const log = hub.logger('agent');
  let last: Promise<void> = Promise.resolve();
  const reload = async (overrides: ReloadOverrides): Promise<void> => {
    try {
      await apply(base, parts, { overrides, log });
    } catch (cause) {
      const error = AppError.from(cause);
      metrics.incr('nomad.agent.reload_failed');
      log.error('configuration not reloaded: the agent keeps its running configuration', { error });
      conditions.raise(reloadFailure(error));
      await config.reportReload(error);
      throw error;
    }
    metrics.incr('nomad.agent.reload');
    conditions.clear(reloadCondition);
    await config.reportReload();
  };
  return (overrides = {}) => {
    const next = last.then(() => reload(overrides));
    last = next.catch(() => {});
    return next;
  };
}

async function apply(
  { hub, config, clock }: Base,
  parts: ReloadableComponents,
  { overrides, log }: { readonly overrides: ReloadOverrides; readonly log: Logger },
): Promise<void> {
  const { tls, client, drivers, auditLog } = parts;
  const plan = config.plan();
  const { options, configured } = plan;

  // Check everything that can be checked without changing anything.
  checkRecordedProtections({ ...configured, dataDir: options.dataDir });
  // Plugin keys that need a restart are checked now, so that the restart does not fail.
  if (configured.client) checkPlugins(configured, clock);
  const warnings = [
    ...plan.warnings,
    ...checkDriverNames(configured),
    ...unusedDowngrades(configured),
    ...workloadWarnings(options),
  ];
  const commitTls = await tls.prepare(
    overrides.rpcUpgradeMode ? { ...options.tls, rpcUpgradeMode: true } : options.tls,
  );
  const commitDrivers = drivers?.prepare(options.drivers.plugins);
  await auditLog?.reopen();

  try {
    await applyReversible(parts, options, overrides);
  } catch (error) {
    await applyReversible(parts, config.options, {}).catch((cause: unknown) =>
      log.error('the running configuration could not be fully restored: restart the agent', { error: cause }),
    );
    throw error;
  }

  commitTls();
  commitDrivers?.();
  if (options.audit) auditLog?.configure(options.audit);
  plan.commit();
  const changesDrivers = plan.reload.some((key) => /^(plugin|client\.options)\./.test(key));
  await Promise.all([
    options.client && client?.reloaded(options.client, { changesDrivers }),
    // The settings are in effect by now, so this cannot fail the reload. The next start records them, too.
    recordProtections({ ...options, configFiles: configured.configFiles ?? [] }).catch((error: unknown) =>
      log.error('security settings not recorded in the data directory', { error }),
    ),
  ]);
  hub.level = options.log.level;
  for (const warning of warnings) log.warn('configuration warning', { warning });
  for (const key of plan.restart) log.warn('configuration change needs a restart', { key });
  log.info('configuration reloaded', {
    log_level: options.log.level,
    applied: plan.reload.join(','),
    needs_restart: plan.restart.length,
  });
}

/** Steps that can fail halfway. Applying the running options again undoes them. */
async function applyReversible(
  { server, catalog, ports }: ReloadableComponents,
  options: AgentOptions,
  { heartbeatGraceMs }: ReloadOverrides,
): Promise<void> {
  if (options.server) {
    const { heartbeat, vaults = [] } = options.server;
    const graceMs = heartbeatGraceMs ?? heartbeat.graceMs;
    await server?.configure({ heartbeat: { ...heartbeat, graceMs }, vaults });
  }
  if (options.catalog) await catalog?.configure(options.catalog);
  // Last, so that a new HTTPS port is not open before its certificate is in use.
  await ports.moveTo(options);
}
