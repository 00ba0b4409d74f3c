// SPDX-License-Identifier: MPL-2.0
// Converts a planned service to a registration for Consul's agent API. Pure.

import { formatDuration, type ServiceCheck } from '@serai/api';
import type { PlannedCheck } from '../checks/planned-check.ts';
import type { PlannedService } from '../services/service-plan.ts';

/** Prefix of the Consul service IDs that come from allocations. Only services with it are ever removed. */
export const consulServicePrefix = '_nomad-task-';
/** Nanoseconds by which a script check's TTL exceeds its interval, to allow for the script's run time. */
const ttlSlackNs = 31e9;

/** The body of Consul's `PUT /v1/agent/service/register`. */
export interface ConsulRegistration {
  readonly ID: string;
  readonly Name: string;
  readonly Tags: readonly string[];
  readonly Address: string;
  readonly Port: number;
  readonly Meta: Readonly<Record<string, string>>;
  readonly EnableTagOverride: boolean;
  readonly TaggedAddresses?: Readonly<Record<string, { readonly Address: string; readonly Port: number }>>;
  readonly Weights?: { readonly Passing: number; readonly Warning: number };
  readonly Checks: readonly object[];
}

/** Returns the ID under which a check is registered in Consul. */
export const checkIdOf = ({ id }: Pick<PlannedCheck, 'id'>): string => `_nomad-check-${id}`;

/** Converts a service and its checks to a Consul registration. */
export function consulRegistration({ registration, service, checks }: PlannedService): ConsulRegistration {
  const { ID, ServiceName, Tags, Address, Port, Meta, Weights, TaggedAddresses } = registration;
  return {
    ID,
    Name: ServiceName,
    Tags: Tags ?? [],
    Address,
    Port,
    Meta: { ...Meta, 'external-source': 'nomad' },
    EnableTagOverride: service.EnableTagOverride,
    ...(TaggedAddresses ? { TaggedAddresses } : {}),
    ...(Weights ? { Weights } : {}),
    Checks: checks.map(consulCheck),
  };
}

/** Converts a check. Consul runs network checks itself, while script checks become TTL checks that the client updates. */
function consulCheck(planned: PlannedCheck): object {
  const { check, address, port } = planned;
  const host = address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
  const common = {
    CheckID: checkIdOf(planned),
    Name: check.Name,
    Status: check.InitialStatus === '' ? 'critical' : check.InitialStatus,
    SuccessBeforePassing: check.SuccessBeforePassing,
    FailuresBeforeCritical: check.FailuresBeforeCritical,
    ...(check.Notes ? { Notes: check.Notes } : {}),
  };
  const { SuccessBeforePassing: _s, FailuresBeforeCritical: _f, ...plain } = common;
  if (check.Type === 'script') return { ...plain, TTL: formatDuration(check.Interval + ttlSlackNs) };
  const warnsAfter = check.FailuresBeforeWarning ?? 0;
  const asked = {
    ...common,
    Interval: formatDuration(check.Interval),
    Timeout: formatDuration(check.Timeout),
    TLSSkipVerify: check.TLSSkipVerify,
    // Older versions of Consul reject fields that they don't know.
    ...(warnsAfter > 0 && warnsAfter < check.FailuresBeforeCritical
      ? { FailuresBeforeWarning: warnsAfter }
      : {}),
    ...(check.TLSServerName ? { TLSServerName: check.TLSServerName } : {}),
  };
  if (check.Type === 'tcp') return { ...asked, TCP: host };
  if (check.Type === 'grpc')
    return {
      ...asked,
      GRPC: check.GRPCService === '' ? host : `${host}/${check.GRPCService}`,
      GRPCUseTLS: check.GRPCUseTLS,
    };
  return {
    ...asked,
    HTTP: urlOf(check, host),
    Method: check.Method || 'GET',
    Header: check.Header ?? {},
    Body: check.Body,
  };
}

const urlOf = ({ Protocol, Path }: ServiceCheck, host: string): string =>
  `${Protocol || 'http'}://${host}${Path.startsWith('/') ? Path : `/${Path}`}`;
