// SPDX-License-Identifier: MPL-2.0
// Defaults of services and their checks. A service's name may contain ${JOB}, ${TASKGROUP}, ${TASK} and ${BASE}: they
// are fixed at registration, everything else in it is left for run time.

import { type CheckRestart, type Input, type Service, type ServiceCheck, second } from '@serai/api';
import { canonicalizeConnect } from './connect.ts';
import { mapNonNull, overlay, stringOr } from './defaults.ts';

/** The job, group and task that contain a service, used for its defaults. A group service has no task. */
export interface ServiceParent {
  readonly jobName: string;
  readonly namespace: string;
  readonly groupName: string;
  readonly taskName: string | undefined;
}

/** Fills in the defaults of a service and its checks, and expands `${JOB}`, `${TASK}` and the like in its name. */
export function canonicalizeService(service: Input<Service>, parent: ServiceParent): Input<Service> {
  const { jobName, groupName, taskName } = parent;
  const base = `${jobName}-${groupName}-${taskName ?? 'group'}`;
  const fallback = taskName === undefined ? `${jobName}-${groupName}` : base;
  const name = fillName(stringOr(service.Name, fallback), {
    JOB: jobName,
    TASKGROUP: groupName,
    TASK: taskName ?? 'group',
    BASE: base,
  });
  const provider = stringOr(service.Provider, 'consul');
  const onUpdate = stringOr(service.OnUpdate, service.Role ? 'ignore' : 'require_healthy');
  return {
    ...service,
    Name: name,
    Provider: provider,
    OnUpdate: onUpdate,
    AddressMode: stringOr(service.AddressMode, 'auto'),
    // Consul's own namespaces are chosen by the group's consul block; only our services live in the job's namespace.
    Namespace: provider === 'nomad' ? parent.namespace : stringOr(service.Namespace, 'default'),
    Checks: mapNonNull(service.Checks, (check) => canonicalizeCheck(check, { name, onUpdate })),
    Connect: service.Connect ? canonicalizeConnect(service.Connect) : null,
    ...(service.Weights && {
      Weights: { Passing: service.Weights.Passing || 1, Warning: service.Weights.Warning || 1 },
    }),
  };
}

function fillName(text: string, values: Readonly<Record<string, string>>): string {
  return text.replace(/\$\{(JOB|TASKGROUP|TASK|BASE)\}/g, (whole, key: string) => values[key] ?? whole);
}

const defaultCheckRestart: CheckRestart = { Limit: 0, Grace: second, IgnoreWarnings: false };

function canonicalizeCheck(
  check: Input<ServiceCheck>,
  service: { readonly name: string; readonly onUpdate: string },
): Input<ServiceCheck> {
  return {
    ...check,
    Name: stringOr(check.Name, `service: ${JSON.stringify(service.name)} check`),
    Type: (check.Type ?? '').toLowerCase(),
    OnUpdate: stringOr(check.OnUpdate, service.onUpdate),
    CheckRestart: check.CheckRestart ? overlay<CheckRestart>(defaultCheckRestart, check.CheckRestart) : null,
  };
}
