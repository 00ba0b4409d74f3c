// SPDX-License-Identifier: MPL-2.0
// Starts an agent's own audit sinks, and its part in the cluster's audit log.

import { join } from 'node:path';
import { Audit_Report, make } from '@serai/api';
import {
  type AuditLog,
  type AuditLogDependencies,
  type Auditor,
  ClientEvidence,
  EvidenceLog,
  type EvidenceRecorder,
  evidenceDirectory,
  markUnrecorded,
  noAuditor,
  noEvidence,
  SecurityWatch,
  ServerEvidence,
} from '#audit';
import type { Client } from '#client';
import type { RpcCaller } from '#rpc';
import { loadServerId } from '#storage';
import { auditDirectory, makeAuditLog } from '../audit-trail.ts';
import { hasProtectionsRecord } from '../protections/directory-record.ts';
import type { AgentBase } from './agent-base.ts';
import type { Late } from './late.ts';

/** Timeout in milliseconds for a client to report audit events to a server. */
const reportTimeoutMs = 10_000;

/** What an agent records its calls with. */
export interface Audit {
  readonly auditor: Auditor;
  /** The agent's own sinks, unless the audit log is disabled. */
  readonly auditLog: AuditLog | undefined;
  /** Undefined on a client. */
  readonly serverEvidence: ServerEvidence | undefined;
  /** Returns why the audit log rejects requests, or undefined if it does not. */
  readonly auditError: () => string | undefined;
  /** Registers a listener that is called when the audit log starts to fail. */
  readonly onAuditFailure: (listener: () => void) => void;
}

/** Starts before everything that serves requests, so that it stops after them. */
export async function startAudit(base: AgentBase, late: Late): Promise<Audit> {
  const { options, hub, clock, random, metrics, lifecycle } = base;
  const { audit, name, dataDir } = options;
  const listeners: (() => void)[] = [];
  const onFailure = (): void => {
    for (const listener of listeners) listener();
  };
  const tools = { clock, random, metrics, onFailure, log: hub.logger('audit') };
  const auditLog = audit ? makeAuditLog(audit, { agent: name, dataDir }, tools) : undefined;
  if (auditLog) await lifecycle.start('audit log', auditLog);

  const serverEvidence = options.server
    ? new ServerEvidence(name, { clock, random, log: await openEvidenceLog(base, tools) })
    : undefined;
  if (serverEvidence) await lifecycle.start('audit evidence', serverEvidence);
  return {
    auditor: new SecurityWatch({
      ...tools,
      auditor: auditLog ?? noAuditor,
      log: hub.logger('security'),
      onOwnDenial: () => late.server?.context.denials.count(),
    }),
    auditLog,
    serverEvidence,
    auditError: () => auditLog?.failureMessage ?? serverEvidence?.log?.failureMessage,
    onAuditFailure: (listener) => listeners.push(listener),
  };
}

/** Creates a server's part of the cluster's audit log. If that is disabled, it notes since when. */
async function openEvidenceLog(
  { options: { audit, name, dataDir }, conditions }: AgentBase,
  tools: AuditLogDependencies,
): Promise<EvidenceLog | undefined> {
  const directory = join(dataDir, 'server', evidenceDirectory);
  if (!audit) {
    markUnrecorded(directory, tools.clock.nowMs());
    return undefined;
  }
  const settings = {
    ...audit,
    directory,
    agent: name,
    serverId: await loadServerId(join(dataDir, 'server'), tools.random),
    keyDirectory: auditDirectory(dataDir),
    enforced: audit.sinks.some(({ enforced }) => enforced),
    hasRunBefore: hasProtectionsRecord(dataDir),
  };
  return new EvidenceLog(settings, { ...tools, conditions });
}

/** Starts to report the requests that a client agent serves without a server. */
export async function startClientEvidence(
  { options, hub, clock, random, lifecycle }: AgentBase,
  { rpc, client }: { readonly rpc: RpcCaller; readonly client: Client | undefined },
): Promise<EvidenceRecorder> {
  if (!options.audit || !client) return noEvidence;
  const reports = new ClientEvidence({
    clock,
    random,
    log: hub.logger('audit'),
    send: async (Events, signal) => {
      const node = { NodeID: client.nodeId, AuthToken: await client.secret(signal) };
      const args = make(Audit_Report.request, { ...node, Events, Region: options.region });
      await rpc.call(Audit_Report, args, { signal, timeoutMs: reportTimeoutMs });
    },
  });
  await lifecycle.start('audit reports', reports);
  return reports.recorder;
}
