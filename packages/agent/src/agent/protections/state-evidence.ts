// SPDX-License-Identifier: MPL-2.0
// Derives protections from the cluster state itself, which may come from etcd or a snapshot and so have no directory record.

import type { Protection } from '#config';
import type { ServerDependencies } from '#server';
import type { TableSet } from '#state';
import type { AgentOptions } from '../options.ts';
import { hasProtectionsRecord } from './directory-record.ts';
import { requireProtections, tlsProtections } from './protections.ts';

/**
 * Returns a check that rejects cluster state or a snapshot that was used with security settings (ACLs, TLS) that this
 * server has turned off.
 */
export function stateProtectionCheck(
  running: () => AgentOptions,
): NonNullable<ServerDependencies['checkState']> {
  return (tables, origin) => {
    const options = running();
    // Nodes only suggest how the servers were configured, so a directory's record takes precedence.
    const asksNodes = origin === 'snapshot' || !hasProtectionsRecord(options.dataDir);
    const required = [...provenBy(tables), ...(asksNodes ? suggestedByNodes(tables) : [])];
    requireProtections(origin === 'snapshot' ? 'the snapshot' : 'the cluster state', required, options);
  };
}

function provenBy(tables: TableSet): Protection[] {
  const hasAcls = tables.aclBootstrap.rows.size > 0 || tables.aclTokens.rows.size > 0;
  // The anonymous token exists without ACLs; it has no permissions until somebody grants them.
  const hasCatalogAcls = [...tables.catalogTokens.rows.values()].some(
    ({ Policies }) => (Policies?.length ?? 0) > 0,
  );
  return [
    ...(hasAcls ? (['acl.enabled'] as const) : []),
    ...(hasCatalogAcls ? (['catalog.acl.enabled'] as const) : []),
    ...(tables.pkiAuthorities.rows.size > 0 ? tlsProtections : []),
  ];
}

/** Certificates from files leave one trace in the state: each node reports whether it serves HTTPS. */
function suggestedByNodes({ nodes }: TableSet): Protection[] {
  const all = [...nodes.rows.values()];
  return all.length > 0 && all.every(({ TLSEnabled }) => TLSEnabled) ? ['tls.http'] : [];
}
