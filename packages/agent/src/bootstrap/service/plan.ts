// SPDX-License-Identifier: MPL-2.0
// Decides whether serai.service runs the agent of a data directory, and with which variables. Pure.

import { agentUnit, operatorEnvironmentFile, serviceArgs } from './units.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** The serai.service that a machine has. */
export interface InstalledService {
  readonly isMasked: boolean;
  /** Whether it runs the installation that is asking, or "serai up" wrote it and may replace it. */
  readonly runsThisProgram: boolean;
  /** Its arguments, with variables expanded. */
  readonly args: string;
  /** Whether a drop-in can change its arguments, and no agent depends on the present ones. */
  readonly isUnused: boolean;
}

/** What decides whether an agent can start at boot. */
export interface ServiceFacts {
  readonly dataDir: string;
  readonly isRoot: boolean;
  readonly hasSystemd: boolean;
  /** How Serai was installed, such as `checkout` or `Debian package`. */
  readonly installed: string;
  readonly service: InstalledService | undefined;
}

/** Returns why serai.service can't run the agent, with the fix, or undefined if it can. */
export function serviceObstacle(facts: ServiceFacts): string | undefined {
  const { dataDir, service } = facts;
  if (!facts.hasSystemd)
    return `this machine does not run systemd. Have its init system run "serai ${serviceArgs(dataDir)}"`;
  if (!facts.isRoot) return 'that needs root. After a reboot, run "serai up"';
  if (['checkout', 'copy'].includes(facts.installed))
    return 'Serai is not installed. Install a package, or run "serai up" after a reboot';
  const isOwn = service?.args === serviceArgs(dataDir);
  if (!isOwn && /^\/(tmp|var\/tmp|run|dev\/shm)\//.test(dataDir)) return 'the data directory is temporary';
  if (!/^[\w./@+:-]+$/.test(dataDir))
    return 'the path of the data directory has special characters. "serai up -systemd" prints a unit for it';
  if (!service) return undefined;
  if (service.isMasked) return `${agentUnit} is masked. Run "systemctl unmask serai", then "serai up"`;
  if (!service.runsThisProgram) return `${agentUnit} runs another installation of Serai`;
  return isOwn || service.isUnused ? undefined : `${agentUnit} runs "serai ${service.args}"`;
}

/** The variables of a shell that affect an agent. */
const agentVariable =
  /^((https?|no|all)_proxy|PATH|SSL_CERT_(FILE|DIR)|(SERAI|DOCKER|CONTAINER|CONSUL|VAULT)_\w+)$/i;
/** Of those, the ones that must not reach the disk. */
const secretVariable = /^(SERAI_\w+_KEY|(CONSUL|VAULT)_\w*(TOKEN|AUTH))$/;

/** The variables that the service gets from the shell that runs "serai up". */
export interface ServiceEnvironment {
  readonly stored: Readonly<Record<string, string>>;
  readonly secret: Readonly<Record<string, string>>;
}

/** Selects the variables for the service. `passedOn` names those that the configuration hands to downloads. */
export function serviceEnvironment(shell: Environment, passedOn: readonly string[]): ServiceEnvironment {
  const stored: Record<string, string> = {};
  const secret: Record<string, string> = {};
  for (const [name, value] of Object.entries(shell)) {
    if (value === undefined || name === 'SERAI_ARGS' || /[\n\r]/.test(value)) continue;
    const hasPassword = /^(\w+:\/\/)?[^/@:]*:[^/@]*@/.test(value);
    if (agentVariable.test(name)) (secretVariable.test(name) || hasPassword ? secret : stored)[name] = value;
    else if (passedOn.includes(name)) secret[name] = value;
  }
  return { stored, secret };
}

/** Describes the start at boot of an agent whose service lacks the variables `missing` after a reboot. */
export function describeBootStart(missing: readonly string[]): string {
  if (missing.length === 0) return `yes, as ${agentUnit}`;
  return `yes, as ${agentUnit}, but WITHOUT ${missing.join(', ')}: Serai stores no secret of your shell. Add what the agent needs to ${operatorEnvironmentFile}`;
}

/** Sets variables in the text of a systemd environment file, and keeps its other lines. */
export function withVariables(text: string, variables: Readonly<Record<string, string>>): string {
  const kept = text
    .split('\n')
    .filter((line) => line !== '' && !Object.hasOwn(variables, line.split('=')[0] ?? ''));
  const added = Object.entries(variables).map(
    ([name, value]) => `${name}="${value.replace(/["\\`$]/g, '\\$&')}"`,
  );
  return [...kept, ...added, ''].join('\n');
}

/** Returns the last value of a variable in the text of a systemd environment file, without its outer quotes. */
export function variableIn(text: string, name: string): string | undefined {
  const line = text.split('\n').findLast((each) => each.trimStart().startsWith(`${name}=`));
  return line
    ?.slice(line.indexOf('=') + 1)
    .trim()
    .replace(/^(["'])(.*)\1$/, '$2');
}
