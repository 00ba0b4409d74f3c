// SPDX-License-Identifier: MPL-2.0
// Turns the operations of a commit into events.

import type {
  Allocation,
  Deployment,
  Evaluation,
  Job,
  Node,
  NodePool,
  ServiceRegistration,
} from '@serai/api';
import type { CommittedOperation, RowChange, StateReader, VariableRow } from '#state';
import { variableMetadata } from '../variables/decrypt-variable.ts';
import { aclEventOf } from './acl-events.ts';
import type { Event } from './event.ts';
import { eventType } from './event-type.ts';
import { statusEvents } from './status-events.ts';
import { volumeEvents } from './volume-events.ts';

type Described = Omit<Event, 'type'>;

/** Returns the stream events of one commit, in operation order. `state` is the state after the commit. */
export function eventsOf(operations: Iterable<CommittedOperation>, state: StateReader): Event[] {
  const events: Event[] = [];
  for (const { name, changes } of operations) {
    for (const change of changes.values()) {
      if (change.table === 'allocs') {
        const type = eventType(name, change);
        if (type !== undefined)
          events.push(new AllocationEvent(type, (change.after ?? change.before) as Allocation));
        continue;
      }
      const described = describe(change);
      const type = described && eventType(name, change);
      if (type !== undefined && described) events.push({ ...described, type });
      events.push(...volumeEvents(change, state, type), ...statusEvents(change, state));
    }
  }
  return events;
}

function describe(change: RowChange): Described | undefined {
  const row = change.after ?? change.before;
  switch (change.table) {
    case 'jobs':
      return ofJob(row as Job);
    case 'evals':
      return ofEvaluation(row as Evaluation);
    case 'deployments':
      return ofDeployment(row as Deployment);
    case 'nodes':
      return ofNode(row as Node);
    case 'nodePools':
      return ofNodePool(row as NodePool);
    case 'services':
      return ofService(row as ServiceRegistration);
    case 'variables':
      return ofVariable(row as VariableRow, change.after === undefined);
    default:
      return aclEventOf(change);
  }
}

function ofJob(job: Job): Described {
  return {
    topic: 'Job',
    key: job.ID,
    namespace: job.Namespace,
    filterKeys: null,
    payload: () => ({ Job: job }),
  };
}

function ofEvaluation(evaluation: Evaluation): Described {
  return {
    topic: 'Evaluation',
    key: evaluation.ID,
    namespace: evaluation.Namespace,
    filterKeys: [evaluation.JobID, evaluation.DeploymentID],
    payload: () => ({ Evaluation: evaluation }),
  };
}

/** An allocation event that stores only its row, since thousands per second may be buffered. */
class AllocationEvent implements Event {
  readonly topic = 'Allocation';
  readonly type: string;
  readonly #alloc: Allocation;

  constructor(type: string, alloc: Allocation) {
    this.type = type;
    this.#alloc = alloc;
  }

  get key(): string {
    return this.#alloc.ID;
  }
  get namespace(): string {
    return this.#alloc.Namespace;
  }
  get filterKeys(): readonly string[] {
    return [this.#alloc.JobID, this.#alloc.DeploymentID];
  }

  /** Omits the job, which would repeat in every event, and the tasks' identity tokens. */
  payload(): Readonly<Record<string, object>> {
    const { SignedIdentities: _, ...shown } = this.#alloc;
    return { Allocation: { ...shown, Job: null } };
  }
}

function ofDeployment(deployment: Deployment): Described {
  return {
    topic: 'Deployment',
    key: deployment.ID,
    namespace: deployment.Namespace,
    filterKeys: [deployment.JobID],
    payload: () => ({ Deployment: deployment }),
  };
}

/** Removes the node's secret ID. */
function ofNode(node: Node): Described {
  return {
    topic: 'Node',
    key: node.ID,
    namespace: '',
    filterKeys: null,
    payload: () => ({ Node: { ...node, SecretID: '', Drain: node.DrainStrategy !== null } }),
  };
}

function ofNodePool(pool: NodePool): Described {
  return {
    topic: 'NodePool',
    key: pool.Name,
    namespace: '',
    filterKeys: null,
    payload: () => ({ NodePool: pool }),
  };
}

function ofService(service: ServiceRegistration): Described {
  return {
    topic: 'Service',
    key: service.ID,
    namespace: service.Namespace,
    filterKeys: [service.JobID, service.ServiceName],
    payload: () => ({ Service: service }),
  };
}

/** Has only the metadata: neither the items nor the lock ID. */
function ofVariable(row: VariableRow, isDeleted: boolean): Described {
  const payload = { Variable: variableMetadata(row), ...(isDeleted && { Deleted: true }) };
  return {
    topic: 'Variable',
    key: row.Path,
    namespace: row.Namespace,
    filterKeys: null,
    payload: () => payload,
  };
}

/** Converts a stream event to its JSON form, with Nomad's field order. */
export function eventJson(event: Event, index: number): object {
  return {
    Topic: event.topic,
    Type: event.type,
    Key: event.key,
    Namespace: event.namespace,
    FilterKeys: event.filterKeys,
    Index: index,
    Payload: event.payload(),
  };
}
