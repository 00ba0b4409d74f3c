// SPDX-License-Identifier: MPL-2.0
// Lists and ends the flows that the kernel tracks. NAT rules apply only to the first packet of a flow, so a peer that keeps
// its socket would otherwise never notice that an allocation is gone, nor reach the one that replaces it.

import { isIP } from 'node:net';
import { AppError, type Logger } from '#base';
import { type HostCommand, type RunHostCommand, summarizeOutput } from '../host-command.ts';
import type { IpFamily, PublishedPort } from './bridge-traffic.ts';

/** Maximum number of sockets that one run of `ss` aborts, which keeps its filter short. Further ones take another run. */
const maxSocketsPerCommand = 200;

/** A TCP or UDP flow over IPv4 that the kernel tracks. */
export interface Flow {
  readonly protocol: string;
  readonly source: string;
  readonly sourcePort: string;
  /** The address that the source sends to. */
  readonly destination: string;
  readonly port: string;
  /** The address that its packets reach, after translation. */
  readonly target: string;
  readonly isReplied: boolean;
}

/** Parses the output of `conntrack -L`, without the connections that have ended. */
export function parseFlows(listing: string): Flow[] {
  const line =
    /^(tcp|udp) +\d+ \d+ (?!TIME_WAIT|CLOSE )(?:\w+ )?src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+) (.*?)src=(\S+)/gm;
  return Array.from(listing.matchAll(line), (match) => {
    const [
      ,
      protocol = '',
      source = '',
      destination = '',
      sourcePort = '',
      port = '',
      flags = '',
      target = '',
    ] = match;
    return {
      protocol,
      source,
      sourcePort,
      destination,
      port,
      target,
      isReplied: !flags.includes('UNREPLIED'),
    };
  });
}

const inStates = (...states: string[]): string[] => states.flatMap((state) => ['state', state]);

/** The tracked flows of a host, and the sockets of its allocations. Failures are logged once for each program. */
export class HostFlows {
  readonly #run: RunHostCommand;
  readonly #log: Logger;
  readonly #warned = new Set<string>();

  constructor(deps: { readonly run: RunHostCommand; readonly log: Logger }) {
    this.#run = deps.run;
    this.#log = deps.log;
  }

  /** Returns the flows into a network, or undefined if they can't be listed. */
  async list(network: string): Promise<Flow[] | undefined> {
    const listing = await this.#output({
      file: 'conntrack',
      args: ['-L', '-f', 'ipv4', '--orig-dst', network],
    });
    return listing === undefined ? undefined : parseFlows(listing);
  }

  /** Deletes the UDP flows to ports that were just published. */
  async resetPorts(
    family: IpFamily,
    ports: readonly Pick<PublishedPort, 'hostAddress' | 'hostPort'>[],
  ): Promise<void> {
    for (const { hostAddress, hostPort } of ports) {
      const address = hostAddress === '' ? [] : ['--orig-dst', hostAddress];
      await this.#delete(family, ['-p', 'udp', ...address, '--orig-port-dst', String(hostPort)]);
    }
  }

  /** Deletes the UDP flows to an allocation, so that their next datagram is translated again. */
  async resetSenders(address: string): Promise<void> {
    await this.#delete(isIP(address) === 4 ? 'ipv4' : 'ipv6', ['-p', 'udp', '--reply-src', address]);
  }

  /** Deletes the flows to a removed allocation, and its own UDP flows, to which its peers' packets would count as replies. */
  async resetAllocation(address: string): Promise<void> {
    const family = isIP(address) === 4 ? 'ipv4' : 'ipv6';
    await this.#delete(family, ['-p', 'udp', '--orig-src', address]);
    await this.#delete(family, ['--reply-src', address]);
  }

  /** Deletes all flows with the translation of one of these, so that their next packet is balanced again. */
  async resetTranslations(flows: readonly Flow[]): Promise<void> {
    const filters = flows.map(
      ({ protocol, destination, target }) => `-p ${protocol} --orig-dst ${destination} --reply-src ${target}`,
    );
    for (const filter of new Set(filters)) await this.#delete('ipv4', filter.split(' '));
  }

  /**
   * Aborts the TCP sockets of flows in their source's network namespace, which wakes a process that waits on one. A socket
   * that has received its peer's whole stream is left alone. Without CONFIG_INET_DIAG_DESTROY, nothing happens.
   */
  async abort(netns: string, flows: readonly Flow[]): Promise<void> {
    await this.#abort(
      netns,
      inStates('syn-sent', 'established', 'fin-wait-1', 'fin-wait-2'),
      flows.map(
        ({ sourcePort, destination, port }) => `sport = :${sourcePort} and dst ${destination}:${port}`,
      ),
    );
  }

  /** Resets the connections of exited tasks that still have unsent data, whose peers would wait for the rest forever. */
  async abortUnfinished(netns: string): Promise<void> {
    const states = inStates('fin-wait-1', 'last-ack', 'closing');
    const listing = await this.#output({
      file: 'nsenter',
      args: [`--net=${netns}`, 'ss', '-Htni', ...states],
    });
    const unfinished = (listing ?? '').matchAll(/:(\d+) +(\S+:\d+) *\n.* notsent:/g);
    await this.#abort(
      netns,
      states,
      Array.from(unfinished, ([, port, peer]) => `sport = :${port} and dst ${peer}`),
    );
  }

  async #abort(netns: string, states: readonly string[], sockets: readonly string[]): Promise<void> {
    for (let at = 0; at < sockets.length; at += maxSocketsPerCommand) {
      const filter = `( ${sockets.slice(at, at + maxSocketsPerCommand).join(' ) or ( ')} )`;
      await this.#output({
        file: 'nsenter',
        args: [`--net=${netns}`, 'ss', '-HKtn', ...states, ...filter.split(' ')],
      });
    }
  }

  async #delete(family: IpFamily, filter: readonly string[]): Promise<void> {
    // The exit code is 1 when nothing matched.
    await this.#output({ file: 'conntrack', args: ['-D', '-f', family, ...filter] }, [0, 1]);
  }

  async #output(command: HostCommand, successes = [0]): Promise<string | undefined> {
    const { exitCode, stdout, stderr } = await this.#run(command).catch((error: unknown) => ({
      exitCode: -1,
      stdout: '',
      stderr: AppError.from(error).message,
    }));
    if (successes.includes(exitCode)) return stdout;
    if (!this.#warned.has(command.file))
      this.#log.warn(
        'connections to a replaced allocation may hang; this needs the packages conntrack and iproute2',
        {
          reason: summarizeOutput(stderr),
        },
      );
    this.#warned.add(command.file);
    return undefined;
  }
}
