// SPDX-License-Identifier: MPL-2.0
// Declarative configuration: the objects of a directory, and the plan that makes the cluster match them.

import {
  any,
  bool,
  bytes,
  duration,
  list,
  opt,
  ptr,
  type Static,
  str,
  struct,
  time,
  uint,
} from '../schema.ts';
import { JobDiff } from './diff.ts';
import { JobSubmission } from './job.ts';

/** One object that a file declares for `serai apply`. */
export const ApplyObject = struct('ApplyObject', {
  /** `namespace`, `policy`, `host-volume`, `csi-volume`, `intention` or `job`. */
  Kind: str,
  /** The file that declares it, for messages. */
  Path: str,
  /** The object as its own API route takes it. */
  Spec: any,
  /** The source text of a job. */
  Submission: ptr(JobSubmission),
});
/** One object that a file declares for `serai apply`. */
export interface ApplyObject extends Static<typeof ApplyObject> {}

/** A request to make the cluster match a set of objects. */
export const ApplyRequest = struct('ApplyRequest', {
  /** Together with the request's namespace, it identifies the owner of the objects that are created. */
  Source: str,
  Objects: list(ApplyObject),
  /** Whether to remove the objects that the source created and no longer declares. */
  Prune: bool,
  /** Sent only by the previous release's CLI: the IDs of the jobs in files that it ignored. They are not pruned. */
  IgnoredJobs: opt(list(str)),
  /** Whether to return the plan without carrying it out. */
  DryRun: bool,
  /** If set, nothing is changed unless the plan still has this ID. */
  PlanID: str,
});
/** A request to make the cluster match a set of objects. */
export interface ApplyRequest extends Static<typeof ApplyRequest> {}

/** One step of the plan of `serai apply`. */
export const ApplyChange = struct('ApplyChange', {
  /** `create`, `update`, `remove`, or `hold` for a difference that is left as it is for now. */
  Action: str,
  Kind: str,
  /** '' for namespaces and policies. */
  Namespace: str,
  ID: str,
  Path: str,
  /** The changed fields, the reason for `hold`, or what a `remove` is postponed for. */
  Details: list(str),
  /** The changes to an existing job. */
  Diff: ptr(JobDiff),
  /** Whether the step was carried out. */
  Done: bool,
  /** The evaluation and modify index of a job that was registered. */
  EvalID: str,
  JobModifyIndex: uint,
});
/** One step of the plan of `serai apply`. */
export interface ApplyChange extends Static<typeof ApplyChange> {}

/** A job that matches its file in `serai apply`, but is not deployed. */
export const UndeployedJob = struct('UndeployedJob', {
  Namespace: str,
  ID: str,
  Path: str,
  /** False while it is still being scheduled or deployed. */
  Failed: bool,
  Reason: str,
});
/** A job that matches its file in `serai apply`, but is not deployed. */
export interface UndeployedJob extends Static<typeof UndeployedJob> {}

/** The plan of `serai apply`, and how far it was carried out. */
export const ApplyResult = struct('ApplyResult', {
  PlanID: str,
  /** In the order in which they are carried out. */
  Changes: list(ApplyChange),
  /** The number of objects that already match. */
  Unchanged: uint,
  /** The jobs among them that were not deployed when the plan was made. */
  Undeployed: list(UndeployedJob),
  Warnings: list(str),
  /** Why the first step that is not done failed, or ''. */
  Error: str,
});
/** The plan of `serai apply`, and how far it was carried out. */
export interface ApplyResult extends Static<typeof ApplyResult> {}

/** How a Git source releases a Compose project. Paths are relative to the source's `Path`. */
export const GitCompose = struct('GitCompose', {
  /** Default: compose.yaml or docker-compose.yml, and its override file. */
  Files: list(str),
  /** The env files to read. No `.env` is read unless it is named here. */
  EnvFiles: list(str),
  Profiles: list(str),
  /** Default: the `name` in the files, or else that of their directory or repository. */
  ProjectName: str,
  /** The name of the node that builds the images of services with `build`. */
  BuildNode: str,
});
/** How a Git source releases a Compose project. */
export interface GitCompose extends Static<typeof GitCompose> {}

/** One attempt of a Git source to release a commit of a Compose project. */
export const GitCommit = struct('GitCommit', {
  /** Counts the source's attempts from 1. A commit that is tried again after its result gets another. */
  Number: uint,
  Commit: str,
  /** The first line of its message. */
  Subject: str,
  /**
   * `queued`, `building`, `releasing`, `released`, `failed`, `blocked` until someone sets its `MissingValues` or accepts
   * its `Losses`, or `superseded` if a newer commit came before its release began.
   */
  State: str,
  /** Why it has failed, is blocked or is still queued, or a problem that its release has left. */
  Reason: str,
  /** The variables that its files use, and for which the cluster has no value. */
  MissingValues: list(str),
  /** What its release would remove, leave behind or replace, and which of that someone has accepted. */
  Losses: list(str),
  Accepted: list(str),
  /** The operation of its release, once that was submitted. It may have been deleted since. */
  OperationID: str,
  /** The number of the project's release, or 0 if it has none. */
  Release: uint,
  /** The end of its build's and release's output, with values redacted. '' in lists, and without `read-logs`. */
  Log: str,
  Fetched: time,
  Started: time,
  Ended: time,
});
/** One attempt of a Git source to release a commit of a Compose project. */
export interface GitCommit extends Static<typeof GitCommit> {}

/** Whether the servers are still working on a commit, or will try it again by themselves. */
export const isGitCommitOpen = ({ State }: Pick<GitCommit, 'State'>): boolean =>
  State === 'queued' || State === 'building' || State === 'releasing';

const gitSettings = {
  /** The namespace of objects that name none. Its readers see the source, and its writers may sync it. */
  Namespace: str,
  /** `https://…`, `http://…`, `ssh://…` or `user@host:path`, without a password. */
  URL: str,
  /** '' for the repository's default branch. */
  Branch: str,
  /** The directory in the repository, or '' for its root. */
  Path: str,
  /** The time between two syncs. 0 means one minute. */
  Interval: duration,
  Prune: bool,
  Paused: bool,
  /** The ACL policies of the source's token. */
  Policies: list(str),
  /** Whether its token is a management token instead, which namespace and policy files need. */
  Management: bool,
  Username: str,
  /** The SSH server's keys, as in a known_hosts file. */
  KnownHosts: str,
  /** The CA of an HTTPS server. Without it, the server's own CAs are trusted. */
  CACertPEM: str,
  /** SSH public keys, one per line, and armored OpenPGP public keys. If set, one of them must have signed the commit. */
  Signers: str,
  /** If a request leaves it out, the stored settings stay. */
  Compose: opt(GitCompose),
} as const;

/** The settings with which a Git source is created or replaced. */
export const GitSourceSpec = struct('GitSourceSpec', {
  ...gitSettings,
  /** Stored encrypted and never returned. '' keeps the stored one, unless the URL changes. */
  Password: str,
  SSHKey: str,
  /** 0 to create a source, or else the ModifyIndex of the one to replace. */
  ModifyIndex: uint,
});
/** The settings with which a Git source is created or replaced. */
export interface GitSourceSpec extends Static<typeof GitSourceSpec> {}

/** A Git repository that the cluster follows, without its credentials, and the result of its last sync. */
export const GitSource = struct('GitSource', {
  Name: str,
  ...gitSettings,
  /** The accessor ID of the source's token, or '' without ACLs. */
  AccessorID: str,
  /** The last commit that was fetched, and the last that was applied completely. */
  FetchedCommit: str,
  AppliedCommit: str,
  /** When a sync last applied a new commit or changed something. */
  AppliedAt: time,
  /** Why the last sync failed, or '', and since when syncs fail. */
  Error: str,
  FailingSince: time,
  /** The objects that differ from their files and are left as they are, each with the reason. */
  Held: list(str),
  /** The jobs that match their files, but have failed or can't be placed, each with the reason. */
  Undeployed: opt(list(str)),
  /** For a Compose project: its job's ID, once that is known, and its latest commits, the newest first. */
  Project: opt(str),
  Commits: opt(list(GitCommit)),
  /** Whether a webhook may start its syncs, and the webhook's URL while the ingress has a host for it. */
  Webhook: opt(bool),
  WebhookURL: opt(str),
  Warnings: list(str),
  CreateIndex: uint,
  ModifyIndex: uint,
});
/** A Git repository that the cluster follows, without its credentials, and the result of its last sync. */
export interface GitSource extends Static<typeof GitSource> {}

/** A Git source's webhook, after a change. */
export const GitWebhook = struct('GitWebhook', {
  /** '' if the webhook is off. */
  URL: str,
  /** Returned only by the request that generates it. */
  Secret: str,
});
/** A Git source's webhook, after a change. */
export interface GitWebhook extends Static<typeof GitWebhook> {}

/** A request to turn a Git source's webhook on or off. With `Rotate`, one that is on gets a new secret. */
export const GitWebhookChange = struct('GitWebhookChange', { Enabled: bool, Rotate: bool });

/** The request of a forge to a Git source's webhook: its body, and the headers that may prove its sender. */
export const GitDelivery = struct('GitDelivery', {
  Body: bytes,
  /** `X-Hub-Signature-256`, of GitHub, Gitea and Forgejo. */
  HubSignature: str,
  /** `X-Gitlab-Token`. */
  Token: str,
  /** `webhook-id`, `webhook-timestamp` and `webhook-signature`, of GitLab's signing tokens. */
  MessageID: str,
  Timestamp: str,
  Signatures: str,
});
/** The request of a forge to a Git source's webhook. */
export interface GitDelivery extends Static<typeof GitDelivery> {}
