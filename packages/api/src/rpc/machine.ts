// SPDX-License-Identifier: MPL-2.0
// Machine.*: listing and rebooting a region's machines. Not in Nomad.

import { MachineStatus } from '../objects/machine.ts';
import { Operation } from '../objects/operation.ts';
import { manages, readsShared, toNode, writesBetweenServers } from '../permissions/access.ts';
import { allOf } from '../permissions/requirement.ts';
import { bool, list, opt, ptr, str, struct } from '../schema.ts';
import { GenericRequest, method, queryMeta, writeMeta, writeRequest } from './method.ts';

/** RPC that lists the machines, with what their agents report. */
export const Machine_List = method('Machine.List', readsShared(allOf('node:read', 'agent:read'), 'list'), {
  request: GenericRequest,
  reply: struct('MachineListResponse', { Machines: list(MachineStatus), ...queryMeta }),
});

/** The body of a request to reboot machines. */
export const RebootMachinesBody = struct('RebootMachinesBody', {
  /** Names or ID prefixes. */
  Machines: list(str),
  /** Selects all machines that are up, in place of `Machines`. */
  All: bool,
  /** Leaves out those without a pending reboot. */
  IfNeeded: bool,
  /** If true, nothing changes. */
  DryRun: bool,
});

/** RPC that starts the operation that reboots machines one at a time. */
export const Machine_Reboot = method('Machine.Reboot', manages, {
  request: struct('MachineRebootRequest', { ...RebootMachinesBody.fields, ...writeRequest }),
  reply: struct('MachineRebootResponse', {
    /** In the order of their reboots, unless the leader changes. */
    Machines: list(MachineStatus),
    /** What will be unavailable, and which machines are left out. */
    Warnings: list(str),
    /** The names of the machines that are left out. */
    LeftOut: opt(list(str)),
    /** Null in a dry run, or if there is nothing to reboot. */
    Operation: ptr(Operation),
    ...writeMeta,
  }),
});

/** RPC with which the leader has an agent reboot its machine. It does nothing unless `BootID` names the current boot. */
export const Machine_RebootAgent = method('Machine.RebootAgent', toNode(writesBetweenServers), {
  request: struct('MachineRebootAgentRequest', {
    /** For the audit log. */
    Name: str,
    NodeID: str,
    ServerID: str,
    BootID: str,
    ...writeRequest,
  }),
  /** `Refusal` says why the machine does not reboot. After an error, it is unknown whether it does. */
  reply: struct('MachineRebootAgentResponse', { Refusal: str }),
});
