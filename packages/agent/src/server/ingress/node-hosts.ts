// SPDX-License-Identifier: MPL-2.0
// Resolves the host templates of Traefik rules for each node, and decides which of the resulting hosts a job gets.

import { IngressRoute, type Job, make, type Node, type ServiceRegistration } from '@serai/api';
import { must } from '#base';
import {
  allRoutesOfJob,
  type DeclaredIngressRoute,
  fillHostTemplate,
  type IngressPublication,
  ingressHostProblem,
  isGuardedIngressPolicy,
  isHostTemplate,
  needsHostReservation,
  operatorHostProblem,
  routesOfPublication,
  templateRoutesOfJob,
  templateRoutesOfPublication,
  wildcardOfHost,
} from '#ingress';
import { isNomadNode } from '#model';
import { targetReader } from '#scheduler';
import { type IngressHostRow, ingressSettingsRow, type StateReader, type WatchSet } from '#state';

/** The owner of an ingress host. */
export type HostClaim = Pick<IngressHostRow, 'Name' | 'Namespace' | 'JobID' | 'Template'>;

/** A host template of a registered instance. `Name` is undefined if its node gives it no valid host. */
interface TemplateUse {
  readonly service: ServiceRegistration;
  readonly job: Job;
  readonly node: Node;
  readonly Template: string;
  readonly Name: string | undefined;
}

const hostOnNode = (template: string, { Region: region }: Job, node: Node): string | undefined =>
  fillHostTemplate(template, (variable) => targetReader(variable, { region })(node));

const ownerOf = ({ ParentID, ID }: Job): string => ParentID || ID;

/** The hosts that the templates of a cluster state stand for. */
export class NodeHosts {
  readonly #state: StateReader;
  readonly #uses: TemplateUse[] = [];
  readonly #usesByJob: ReadonlyMap<string, readonly TemplateUse[]>;
  readonly #rowsByTemplate: ReadonlyMap<string, readonly IngressHostRow[]>;

  constructor(
    state: StateReader,
    instances: readonly (readonly [ServiceRegistration, IngressPublication])[],
    watch?: WatchSet,
  ) {
    this.#state = state;
    for (const [service, { hostTemplates = [] }] of instances)
      for (const Template of hostTemplates) {
        watch?.row('nodes', service.NodeID);
        const use = this.#use(service, Template);
        if (use) this.#uses.push(use);
      }
    this.#usesByJob = Map.groupBy(
      this.#uses,
      ({ job, Template }) => `${job.Namespace} ${Template} ${ownerOf(job)}`,
    );
    this.#rowsByTemplate = Map.groupBy(
      state.list('ingressHosts').filter(({ Template }) => Template),
      ({ Namespace, Template }) => `${Namespace} ${Template}`,
    );
  }

  /**
   * Returns the stored claims that stay: those whose template is in use or declared, and still gives that host on a node.
   * A restart or a stop must not release a host.
   */
  held(jobs: readonly Job[]): HostClaim[] {
    const state = this.#state;
    const settings = ingressSettingsRow(state).Settings;
    const inUse = new Set(this.#uses.filter((use) => this.#isServed(use)).map(({ Name }) => Name));
    return [...this.#rowsByTemplate.values()].flatMap((rows) => {
      const { Namespace, Template = '' } = must(rows[0], 'host');
      const owners = jobs.filter(
        (job) =>
          job.Namespace === Namespace &&
          templateRoutesOfJob(job, settings).some(({ Host }) => Host === Template),
      );
      const [first] = owners;
      const names = new Set(first && state.list('nodes').map((node) => hostOnNode(Template, first, node)));
      const ownerFor = (id: string): string =>
        first && !owners.some((job) => ownerOf(job) === id) ? ownerOf(first) : id;
      return rows
        .filter(({ Name }) => inUse.has(Name) || names.has(Name))
        .map(({ Name, JobID }) => ({ Name, Namespace, JobID: ownerFor(JobID), Template }));
    });
  }

  /** Returns the claims of instances to hosts that are free, given all other claims. */
  wanted(claims: ReadonlyMap<string, HostClaim>): HostClaim[] {
    return this.#uses.flatMap((use) => {
      const { Name, Template, job } = use;
      if (Name === undefined || this.#problem(use, (host) => claims.get(host))) return [];
      return { Name, Namespace: job.Namespace, JobID: ownerOf(job), Template };
    });
  }

  /** Yields the routes that an instance may serve, each as its job has it and with its node's host. */
  *ofInstance(
    publication: IngressPublication,
    service: ServiceRegistration,
    JobID: string,
  ): Generator<[DeclaredIngressRoute, DeclaredIngressRoute]> {
    const node = publication.hostTemplates && this.#state.get('nodes', service.NodeID);
    // Nomad's client can't read the rule at all, including its literal hosts.
    if (node && isNomadNode(node)) return;
    const owner = { Namespace: service.Namespace, JobID, Service: service.ServiceName };
    for (const route of routesOfPublication(publication, owner))
      if (!this.#state.get('ingressHosts', route.Host)?.Template) yield [route, route];
    for (const route of templateRoutesOfPublication(publication, owner)) {
      const use = this.#use(service, route.Host);
      if (use?.Name && this.#isServed(use)) yield [route, { ...route, Host: use.Name }];
    }
  }

  /** Returns a route of a job once for each host that the job holds, or that its instances have. */
  ofJob(route: DeclaredIngressRoute): DeclaredIngressRoute[] {
    if (!isHostTemplate(route.Host)) return [route];
    return withHosts(route, [
      ...this.#rowsOf(route).filter(({ JobID }) => JobID === route.JobID),
      ...this.#usesOf(route).filter((use) => this.#isServed(use)),
    ]);
  }

  /**
   * Returns a route once for each host that it covers. A guarded one covers all hosts of its template, even without
   * instances, and those that its own job publishes in another way.
   */
  covered(route: DeclaredIngressRoute): DeclaredIngressRoute[] {
    if (!isHostTemplate(route.Host) || !isGuardedIngressPolicy(route.Policy)) return this.ofJob(route);
    const settings = ingressSettingsRow(this.#state).Settings;
    const isPublishedOtherwise = ({ Name = '', job }: TemplateUse): boolean => {
      const row = this.#state.get('ingressHosts', Name);
      const written = row?.Template ?? Name;
      return (
        row?.Namespace === route.Namespace &&
        allRoutesOfJob(job, settings).some(({ Host }) => Host === written)
      );
    };
    return withHosts(route, [...this.#rowsOf(route), ...this.#usesOf(route).filter(isPublishedOtherwise)]);
  }

  #rowsOf({ Namespace, Host }: DeclaredIngressRoute): readonly IngressHostRow[] {
    return this.#rowsByTemplate.get(`${Namespace} ${Host}`) ?? [];
  }

  #usesOf({ Namespace, Host, JobID }: DeclaredIngressRoute): readonly TemplateUse[] {
    return this.#usesByJob.get(`${Namespace} ${Host} ${JobID}`) ?? [];
  }

  /** Returns a route with a problem for each template and node that gets no host. */
  unserved(): IngressRoute[] {
    const routes = new Map<string, IngressRoute>();
    for (const use of this.#uses) {
      const problem = this.#problem(use, (host) => this.#state.get('ingressHosts', host));
      if (!problem) continue;
      const { Namespace, JobID, NodeID, ServiceName: Service } = use.service;
      const Problem = `not served on node ${NodeID.slice(0, 8)}: ${problem}`;
      const route = make(IngressRoute, { Host: use.Template, Path: '/', Namespace, JobID, Service, Problem });
      routes.set(`${Namespace} ${NodeID} ${use.Template} ${JobID}`, route);
    }
    return [...routes.values()];
  }

  #use(service: ServiceRegistration, Template: string): TemplateUse | undefined {
    const job = this.#state.alloc(service.AllocID)?.Job;
    const node = this.#state.get('nodes', service.NodeID);
    return job && node ? { service, job, node, Template, Name: hostOnNode(Template, job, node) } : undefined;
  }

  #isServed(use: TemplateUse): boolean {
    const claimOf = (host: string): HostClaim | undefined => this.#state.get('ingressHosts', host);
    return claimOf(use.Name ?? '') !== undefined && this.#problem(use, claimOf) === undefined;
  }

  #problem(
    { Name, Template, job, node }: TemplateUse,
    claimOf: (host: string) => HostClaim | undefined,
  ): string | undefined {
    if (isNomadNode(node)) return 'node variables in a host need Serai, but the node runs Nomad';
    if (Name === undefined) return 'each variable must be set to one DNS label';
    const settings = ingressSettingsRow(this.#state).Settings;
    const claim = claimOf(Name);
    const wildcard = wildcardOfHost(Name);
    const namespace = job.Namespace;
    const isTaken = claim
      ? claim.Template !== Template
      : claimOf(wildcard) || operatorHostProblem(wildcard, settings);
    // As at admission, a confined job needs a reservation for a new name below another namespace's host.
    const [parent] = Name.split('.')
      .slice(0, -1)
      .flatMap((_, at) => claimOf(Name.split('.').slice(at).join('.')) ?? []);
    const isBelowOther = Boolean(job.ConfinedAs) && parent !== undefined && parent.Namespace !== namespace;
    const needsReservation = isBelowOther || needsHostReservation(job);
    return (
      operatorHostProblem(Name, settings) ??
      ingressHostProblem(Name, { namespace, holder: claim?.Namespace, needsReservation, settings }) ??
      (isTaken ? `another rule or tag publishes ${Name}: use another name` : undefined)
    );
  }
}

const withHosts = (
  route: DeclaredIngressRoute,
  uses: readonly Pick<TemplateUse, 'Name'>[],
): DeclaredIngressRoute[] =>
  Array.from(new Set(uses.flatMap(({ Name }) => Name ?? [])), (Host) => ({ ...route, Host }));
