// SPDX-License-Identifier: MPL-2.0
// Machine.*: listing, reaching, rebooting and removing a region's machines. Not in Nomad.

import { MachineContact, MachineRemovalPlan, MachineStatus, ServerAddresses } from '../objects/machine.ts';
import { Operation } from '../objects/operation.ts';
import { atLeader, here, manages, readsShared, toNode, writesBetweenServers } from '../permissions/access.ts';
import { allOf } from '../permissions/requirement.ts';
import { bool, list, opt, ptr, str, struct } from '../schema.ts';
import { GenericRequest, method, queryMeta, queryOptions, writeMeta, writeRequest } from './method.ts';

/** RPC that lists the machines, with what their agents report. */
export const Machine_List = method('Machine.List', readsShared(allOf('node:read', 'agent:read'), 'list'), {
  request: GenericRequest,
  reply: struct('MachineListResponse', { Machines: list(MachineStatus), ...queryMeta }),
});

/** RPC that lists the addresses at which a CLI may reach the servers. */
export const Machine_ServerAddresses = method('Machine.ServerAddresses', here(readsShared('any_token')), {
  request: GenericRequest,
  reply: struct('ServerAddressesResponse', { Servers: list(ServerAddresses), ...queryMeta }),
});

/** RPC that lists how operators reach the machines. */
export const Machine_Contacts = method('Machine.Contacts', readsShared('management', 'list'), {
  request: GenericRequest,
  reply: struct('MachineContactsResponse', { Contacts: list(MachineContact), ...queryMeta }),
});

/** The body of a request to store how operators reach machines. */
export const SetMachineContactsBody = struct('SetMachineContactsBody', { Contacts: list(MachineContact) });

/** RPC that stores how operators reach some machines. It ignores those that are not members. */
export const Machine_SetContacts = method('Machine.SetContacts', manages, {
  request: struct('MachineSetContactsRequest', { ...SetMachineContactsBody.fields, ...writeRequest }),
  reply: struct('MachineSetContactsResponse', writeMeta),
});

/** RPC that says what the removal of a machine involves. `Machine` is a name, an ID prefix or an SSH destination. */
export const Machine_PlanRemoval = method('Machine.PlanRemoval', atLeader(readsShared('management')), {
  request: struct('MachinePlanRemovalRequest', { Machine: str, ...queryOptions }),
  reply: struct('MachinePlanRemovalResponse', { Plan: MachineRemovalPlan, ...queryMeta }),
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
