// SPDX-License-Identifier: MPL-2.0
// The options of a conversion, and what converting one Compose service needs from the conversion of the whole file.

import type { Task } from '@serai/api';
import type { BuildDefinition, PushedPath } from '#images';
import type { Oversubscription, SeedMode, SharedWriter } from '#model';
import type { ComposeFile } from '../read/document.ts';
import type { ComposeFileAccess } from '../read/file-access.ts';
import { normalizedTarget, type PortMapping, type YamlMapping } from '../read/values.ts';
import type { Finding } from './findings.ts';
import type { Marks } from './marks.ts';
import type { ComposeSecrets } from './secrets.ts';

/** A port of a Compose service with the `ingress.*` tags that publish it. */
export interface ComposeRoute {
  readonly port: number;
  readonly tags: readonly string[];
}

/** A Docker volume without a name in the Compose file, in which a service's container has kept data so far. */
export interface AnonymousVolume {
  readonly service: string;
  readonly name: string;
  readonly target: string;
}

/** What a container runs, and as which user. */
export interface ProcessSettings {
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  readonly user: string;
}

/** A node that a group is kept on. Without its ID, its host name has to do. */
export interface NodePin {
  readonly hostname: string;
  readonly id?: string | undefined;
}

/** What a service keeps from the job that runs it so far. */
export interface EarlierService {
  readonly node: NodePin | undefined;
  /** The source of each bind mount, by its target: a path of the node, or a relative one for a copy. */
  readonly binds: ReadonlyMap<string, string>;
  /** Undefined if the job has left the service out. */
  readonly task?: Task | undefined;
}

/** Files of the project that travel with a service, as one artifact. */
export interface Upload {
  /** The directory of the task into which they are unpacked. */
  readonly destination: string;
  readonly paths: readonly PushedPath[];
  /** Whether they fill a volume. */
  readonly isSeed: boolean;
  /** What their mount is declared to hold. */
  readonly holds?: SeedMode | undefined;
  /** Whether the volume gets only their directory's owner and mode. */
  readonly isOwnerOnly: boolean;
  /** Whether the service is replaced even if they are unchanged. */
  readonly isRecreated: boolean;
  /** The service's `user`, or ''. */
  readonly user: string;
  /** Identifies the machine and directory that they are from. */
  readonly checkout: string | undefined;
  /** What the service has there so far. */
  readonly earlier: string | undefined;
}

/** What has been pushed for a project's services, by their names. */
export interface PushedContent {
  readonly images: ReadonlyMap<string, string>;
  /** By `<service>/<destination>`. */
  readonly files: ReadonlyMap<string, string>;
}

/** How to convert a Compose file. */
export interface StackOptions {
  readonly job: string;
  /** The Compose project name, which prefixes the names of its networks and Docker volumes. */
  readonly project: string;
  /** Default: `default`. */
  readonly namespace?: string;
  readonly files: ComposeFileAccess;
  /** The path that the caller writes `ConvertedStack.secrets` to. */
  readonly secretsFile: string;
  /** The node for Docker volumes and host paths. */
  readonly node?: NodePin | undefined;
  /** Set to that node's host name if it also publishes the project's ports and gets its new volumes. */
  readonly portHost?: string | undefined;
  /** Where named volumes are: in Compose's Docker volumes (the default), or in host volumes of the namespace. */
  readonly volumes?: 'docker' | 'host';
  /** Whether the job may create host volumes for anonymous volumes and directories. Default: true. */
  readonly createsVolumes?: boolean;
  /** The names of the project's host volumes that exist. */
  readonly existingVolumes?: ReadonlySet<string>;
  /** The names of all host volumes of the namespace. Without them, no volume is shared with other projects. */
  readonly namespaceVolumes?: readonly string[] | undefined;
  /** The services of the namespace's other projects that write to shared volumes. */
  readonly otherWriters?: readonly SharedWriter[] | undefined;
  /** The anonymous Docker volumes to keep using. */
  readonly anonymousVolumes?: readonly AnonymousVolume[];
  /** Lets other jobs and replicas write to the project's Docker volumes. */
  readonly sharesData?: boolean;
  /** Which paths of the project are mounted from the node that it is on: `data` is all but read-only files. */
  readonly hostPaths?: 'all' | 'data' | 'none';
  /** Undefined for a job file that is run by hand. Before anything is pushed, its maps are empty. */
  readonly pushed?: PushedContent;
  /** Whether a service with both `build` and `image` is built. */
  readonly prefersBuild?: boolean;
  /** The items that the job's variable has. */
  readonly stored?: ReadonlyMap<string, string>;
  /** The env files that interpolation has read, or looked for. */
  readonly envPaths?: readonly string[];
  readonly earlier?: ReadonlyMap<string, EarlierService>;
  /** The services whose running task conceals a word that no variable is known to have filled. */
  readonly concealedLiterals?: readonly string[] | undefined;
  /** The `pathSources` of earlier releases. */
  readonly earlierPathSources?: Readonly<Record<string, readonly string[] | null>> | null | undefined;
  /** The services that the command selects, if the others are converted only because they share the job. */
  readonly selected?: readonly string[] | undefined;
  /** Whether a service is replaced on request. */
  readonly isRecreated?: (service: string) => boolean;
  /** The destinations of the uploads that are this machine's data, and stay here. */
  readonly localData?: readonly string[] | undefined;
  /** Identifies the machine and directory of the files. */
  readonly checkout?: string;
  /** The services for whose second instance no node has capacity. */
  readonly stopsFirst?: readonly string[] | undefined;
  /** Set if the job only serves to list the project's Docker volumes. */
  readonly isSurvey?: boolean;
  /** Default: `off`. */
  readonly oversubscription?: Oversubscription;
  /** Whether the servers roll a failed release back. Default: true. */
  readonly reverts?: boolean;
  /** Whether the project's services without `restart` have been restarted after a crash so far. */
  readonly restartsByDefault?: boolean;
  /** Whether the file is read as Swarm reads it. The job records it for later updates. */
  readonly swarm?: boolean;
  /** Gives the services of internal networks outbound access. */
  readonly allowEgress?: boolean;
  /** Whether Traefik labels become ingress tags. Default: true. */
  readonly ingress?: boolean;
}

/** When a Compose service is restarted. */
export interface ComposeRestart {
  readonly kind: 'always' | 'never' | 'on-failure';
  /** How often in total, or undefined for no limit. */
  readonly attempts: number | undefined;
}

/** How a Compose service's image is built. */
export interface ComposeBuild {
  /** The name under which it is pushed. */
  readonly name: string;
  readonly context: string;
  readonly dockerfile: string | undefined;
  readonly args: Readonly<Record<string, string>>;
  readonly target: string | undefined;
  /** Undefined for the platform of the nodes. */
  readonly platform: string | undefined;
  readonly definition?: BuildDefinition | undefined;
}

/** A Compose service, with the files that it refers to. */
export interface ComposeService {
  readonly name: string;
  /** Its own name, or that of the service whose network it joins with `network_mode`. */
  readonly group: string;
  /** Its definition. */
  readonly section: YamlMapping;
  readonly build: ComposeBuild | undefined;
  readonly restart: ComposeRestart;
  readonly count: number;
  /** Whether the file sets the count. Otherwise an update keeps what `compose scale` has set. */
  readonly hasCount: boolean;
  /** Its `network_mode`. A bridge becomes the cluster network. */
  readonly network: 'bridge' | 'host' | 'none';
  /** The names of its networks. */
  readonly networks: readonly string[];
  /** Its `links` whose alias another service has too, so that it applies to this service alone. */
  readonly privateLinks?: readonly string[];
  /** The names that such links of other services give it, each qualified with its link's network. */
  readonly linkAliases?: readonly string[];
  /** Whether it has no outbound access. */
  readonly isInternal: boolean;
  readonly ports: readonly PortMapping[];
  /** The container ports in `ports` and `expose`. */
  readonly listens: readonly number[];
  /** Its ingress routes. Undefined if the stack's Traefik labels are not converted. */
  readonly routes?: readonly ComposeRoute[];
  /** The tags that offer the middlewares of its Traefik labels to the project's other services. */
  readonly sharedMiddlewares?: readonly string[];
  /** The Traefik labels that replace the ports and schemes of its backends, if it keeps its labels. */
  readonly backendUrls?: Readonly<Record<string, string>>;
  /** Whether it must run on the machine of the project's Traefik, which sees only local containers. */
  readonly isBesideProxy?: boolean;
  /** The labels of its `label_file`. */
  readonly fileLabels: Readonly<Record<string, string>>;
  /** Its environment, including its `env_file`. */
  readonly variables: ReadonlyMap<string, string>;
  /** The text of its secrets and configs that come from variables, by their path in the container. */
  readonly variableFiles: ReadonlyMap<string, string>;
}

/** A host volume of a group. */
export interface GroupVolume {
  /** As the cluster lists it. */
  readonly name: string;
  /** As the job file writes it. */
  readonly source: string;
  readonly accessMode: string;
  readonly isCreated: boolean;
  readonly perAlloc: boolean;
  readonly readOnly: boolean;
}

/** What the tasks of one group use of their node. It is filled in while they are converted. */
export interface GroupData {
  /** By label. */
  readonly volumes: Map<string, GroupVolume>;
  /** Whether they mount Docker volumes or data directories, which the scheduler does not follow. */
  isLocal: boolean;
  /** Whether they write to data that a second instance would write to as well. */
  isWritten: boolean;
  /** Whether some of that is not the project's files, which are often writable only for lack of `:ro`. */
  hasOwnData: boolean;
  hasDevices: boolean;
}

/** The conversion of a whole Compose file. Its mutable sets and maps collect the results. */
export interface ProjectContext extends StackOptions, MarkedFiles {
  readonly namespace: string;
  readonly volumes: 'docker' | 'host';
  readonly createsVolumes: boolean;
  readonly type: 'service' | 'system' | 'sysbatch';
  readonly file: ComposeFile;
  readonly services: readonly ComposeService[];
  /** The services that others wait for to complete. */
  readonly awaited: ReadonlySet<string>;
  /** How many instances write to each volume and path, by `dataKeyOf`. */
  readonly writers: ReadonlyMap<string, number>;
  /** What any service declares a path to hold, by `dataKeyOf`. */
  readonly contents: ReadonlyMap<string, SeedMode>;
  readonly pathSources: Map<string, readonly string[]>;
  readonly secrets: ComposeSecrets;
  readonly findings: Finding[];
  /** The names that are taken in service discovery. */
  readonly serviceNames: Set<string>;
  readonly hostNetworks: Map<string, string>;
  readonly hostVolumes: Set<string>;
  readonly requiredVolumes: Set<string>;
  readonly uploads: Map<string, readonly Upload[]>;
  /** The groups that mount Docker volumes or data directories of their node. */
  readonly local: Set<string>;
  readonly unpinned: Set<string>;
  /** The services that get a memory limit although the file sets none. */
  readonly limited: Set<string>;
}

/** The conversion of one Compose service to a task. */
export interface ServiceContext extends ProjectContext, ComposeFileAccess {
  readonly serviceName: string;
  readonly data: GroupData;
  /** The labels of its published ports. Its entry in service discovery has the first. */
  readonly portLabels: readonly string[];
  /** Adds a note for the user. Default kind: `difference`. */
  readonly remark: (text: string, kind?: Finding['kind']) => void;
}

/** Returns what a service has mounted at a path so far: a path of the node, or a relative one for a copy. */
export const earlierSourceOf = (
  target: string,
  { earlier, serviceName }: Pick<ServiceContext, 'earlier' | 'serviceName'>,
): string => earlier?.get(serviceName)?.binds.get(normalizedTarget(target)) ?? '';

/** A second reading of a project's files, in which the concealed keys have marks instead of interpolated values. */
export interface MarkedFiles {
  readonly marked: ComposeFile;
  readonly marks: Marks;
}
