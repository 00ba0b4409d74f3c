// SPDX-License-Identifier: MPL-2.0
// The services of this node's jobs, as the agent's Consul API shows them. The client registers them with the servers and
// runs their checks. Maintenance mode is a check of the agent that travels with the client's registration.

import {
  CatalogCheck,
  type CatalogService,
  make,
  type ServiceCheckState,
  type ServiceRegistration,
} from '@serai/api';
import { AppError } from '#base';
import { serviceOf } from '../catalog/input/check-rules.ts';
import { ServiceDefinition } from '../catalog/input/definitions.ts';

/** The client's registry of the services that its allocations provide, as the agent's Consul API uses it. */
export interface JobServiceSource {
  readonly registrations: ReadonlyMap<string, ServiceRegistration>;
  /** Sets the function that is called after `registrations` may have changed. */
  onChange(listener: () => void): void;
  /** Replaces the checks that are sent to the servers with a service in addition to those of its job. */
  attachChecks(id: string, checks: readonly ServiceCheckState[]): void;
}

const noJobs: JobServiceSource = { registrations: new Map(), onChange: () => {}, attachChecks: () => {} };
/** Prefixes of the IDs of the services and checks that a client registers for jobs. */
const servicePrefix = '_nomad-task-';
const checkPrefix = '_nomad-check-';

/** Presents the services and checks of a node's jobs in the form of Consul's agent API. */
export class JobServices {
  readonly #source: JobServiceSource;
  readonly #node: string;
  /** The services that have checks from the API, and whether the client has registered them since this agent started. */
  readonly #attached = new Map<string, boolean>();

  constructor(node: string, source: JobServiceSource = noJobs) {
    this.#node = node;
    this.#source = source;
  }

  /** Calls `listener` after each change, with the services that are gone and had checks from the API. */
  follow(listener: (gone: readonly string[]) => void): void {
    this.#source.onChange(() => {
      const gone: string[] = [];
      for (const [id, wasSeen] of this.#attached)
        if (this.has(id)) this.#attached.set(id, true);
        else if (wasSeen) gone.push(id);
      listener(gone);
    });
  }

  has(id: string): boolean {
    return this.#source.registrations.has(id);
  }

  /** Returns the namespace of a job's service, or undefined if no job has a service with this ID. */
  namespaceOf(id: string): string | undefined {
    return this.#source.registrations.get(id)?.Namespace;
  }

  service(id: string): CatalogService | undefined {
    const found = this.#source.registrations.get(id);
    return found && catalogServiceOf(found);
  }

  services(): CatalogService[] {
    return [...this.#source.registrations.values()].map(catalogServiceOf);
  }

  checks(): CatalogCheck[] {
    return [...this.#source.registrations.values()].flatMap(({ ID, ServiceName, Tags, Checks }) =>
      (Checks ?? []).map(({ ID: CheckID, Name, Type, Status, Output }) =>
        make(CatalogCheck, {
          Node: this.#node,
          CheckID,
          Name,
          Type,
          Status,
          Output,
          Definition: {},
          ServiceID: ID,
          ServiceName,
          ServiceTags: Tags ?? [],
        }),
      ),
    );
  }

  check(id: string): CatalogCheck | undefined {
    return id.startsWith(checkPrefix) ? this.checks().find(({ CheckID }) => CheckID === id) : undefined;
  }

  /** Whether a service ID has the form that clients use. Its allocation may still be being restored. */
  isJobServiceId(id: string): boolean {
    return this.#source !== noJobs && id.startsWith(servicePrefix);
  }

  /** Has the client send these checks with a job's service. */
  attach(id: string, checks: readonly CatalogCheck[]): void {
    if (checks.length > 0) this.#attached.set(id, this.has(id));
    else this.#attached.delete(id);
    this.#source.attachChecks(
      id,
      checks.map(({ CheckID: ID, Name, Type, Status, Output, Notes }) => ({
        ID,
        Name,
        Type,
        Status,
        Output: Output || Notes,
      })),
    );
  }

  /** Rejects a change to a job's own service or check, which the client would undo. @throws AppError `invalid` */
  requireNotOfJob(kind: 'service' | 'check', id: string): void {
    if (kind === 'service' ? !this.has(id) : !this.check(id)) return;
    throw new AppError(
      'invalid',
      `${kind} ${JSON.stringify(id)} belongs to a job: change the job, or take the instance out of traffic with "consul maint -enable -service <ID>"`,
    );
  }
}

function catalogServiceOf(registration: ServiceRegistration): CatalogService {
  const { ID, ServiceName: Name, Tags, Address, Port, Meta, Weights, TaggedAddresses } = registration;
  const definition = { ID, Name, Tags, Address, Port, Meta: { ...Meta, 'external-source': 'nomad' } };
  return {
    ...serviceOf(make(ServiceDefinition, definition)),
    ...(Weights ? { Weights } : {}),
    ...(TaggedAddresses ? { TaggedAddresses } : {}),
  };
}
