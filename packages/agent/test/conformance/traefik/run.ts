// SPDX-License-Identifier: MPL-2.0
// `npm run conformance traefik -- DIRECTORY…`: counts the services with Traefik tags in the job files below each directory
// that the ingress would serve unchanged, and lists why it would not serve the others. Nothing is run.
//
// Each directory counts as one namespace. What Traefik has outside the tags is assumed to be moved to the ingress settings:
// a default rule, a port for each TCP entry point, and the middlewares and transports that end in @file.

import { globSync, readFileSync, statSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { IngressSettings, type Job, make } from '@serai/api';
import { systemRandom } from '#base';
import {
  ingressHostProblem,
  ingressRoutesOfJob,
  jobServices,
  publishedServices,
  reviewIngressJob,
  traefikLabelsOfTags,
} from '#ingress';
import { localFiles, parseJob } from '#jobspec';
import { canonicalizeJob } from '#model';

const targetShare = 0.9;
const directories = process.argv.slice(2).map((each) => resolve(process.env['INIT_CWD'] ?? '.', each));
if (directories.length === 0) throw new Error('name directories with Nomad job files that have Traefik tags');

/** Returns a value for each variable without a default. Most are host names, paths or passwords. */
function placeholders(source: string): string[] {
  return [...source.matchAll(/^\s*variable\s+"?([\w-]+)"?\s*\{(\s*\}|.*\}[ \t]*$|[\s\S]*?^\})/gm)]
    .filter(([, , body = '']) => !/\bdefault\s*=/.test(body))
    .map(([, name, body = '']) => {
      const type = /\btype\s*=\s*(\w+)/.exec(body)?.[1] ?? '';
      const values: Record<string, string> = { number: '1', bool: 'true', list: '[]', set: '[]', map: '{}' };
      return `${name}=${values[type] ?? 'example.com'}`;
    });
}

/** Parses a job file. The files that it includes don't matter for its routes. */
function readJob(path: string, source: string): Job {
  const files = { ...localFiles(dirname(path)), exists: () => true, read: () => Buffer.from('') };
  const input = { source, filename: path, variables: placeholders(source), strict: false };
  try {
    return canonicalizeJob(parseJob(input, { random: systemRandom, files }).job);
  } catch (error) {
    try {
      return canonicalizeJob(parseJob({ source, filename: path, hcl1: true }, { random: systemRandom }).job);
    } catch {
      throw error;
    }
  }
}

function settingsFor(jobs: readonly Job[]): IngressSettings {
  const labels = jobs.flatMap(jobServices).flatMap(({ service }) => [...traefikLabelsOfTags(service.Tags)]);
  const valuesOf = (pattern: RegExp): string[] =>
    labels.flatMap(([key, value]) => (pattern.test(key) ? value.toLowerCase().split(/\s*,\s*/) : []));
  const ofFile = (pattern: RegExp): string[] =>
    valuesOf(pattern).flatMap((name) => /^(.+)@file$/.exec(name)?.[1] ?? []);
  const ports = valuesOf(/^tcp\.routers\..*\.entrypoints$/).filter((name) => !/^(web|http)/.test(name));
  return make(IngressSettings, {
    TraefikTags: true,
    TraefikDefaultRule: 'Host(`{{ normalize .Name }}.example.com`)',
    TraefikEntrypoints: Object.fromEntries(ports.map((name, at) => [name, `tcp:${2_000 + at}`])),
    Definitions: Object.fromEntries([
      ...ofFile(/\.middlewares$/).map((name) => [`http.middlewares.${name}.compress`, 'true']),
      ...ofFile(/\.serverstransport$/).map((name) => [`http.serverstransports.${name}`, 'true']),
    ]),
  });
}

/** Returns why each routed service of a job is not served unchanged. The list is empty for one that is. */
function examine(job: Job, jobs: readonly Job[], settings: IngressSettings): (readonly [string, string[]])[] {
  const findings = [
    ...reviewIngressJob(job, {
      settings,
      jobs: () => jobs,
      hasInstance: (_, of) =>
        'name' in of && jobs.flatMap(jobServices).some(({ service }) => service.Name === of.name),
      holderOf: () => undefined,
      hasVariable: () => false,
    }),
  ];
  const hostProblems = (name: string): string[] =>
    ingressRoutesOfJob(job, settings).flatMap(({ Host, Service, Namespace: namespace }) =>
      Service === name ? (ingressHostProblem(Host, { namespace, holder: undefined, settings }) ?? []) : [],
    );
  return publishedServices(job, settings)
    .filter(({ routers }) => routers.length > 0)
    .map(({ service: { Name } }) => {
      const own = findings.filter(({ service }) => service === Name);
      // An option that is left out changes how the service is served.
      const changes = own.filter(
        ({ text, isFailure }) => isFailure || /the (option|\w+ middleware) .* left out$/.test(text),
      );
      return [Name, [...changes.map(({ text }) => text), ...hostProblems(Name)]] as const;
    });
}

const percent = (part: number, whole: number): string =>
  `${part} of ${whole} (${Math.round((100 * part) / (whole || 1))} %)`;
const total = { served: 0, routed: 0, unread: 0 };
for (const directory of directories) {
  const jobs = new Map<string, Job>();
  const lines: string[] = [];
  for (const path of globSync(`${directory}/**/*.{hcl,nomad,job}`).sort()) {
    const source = statSync(path).isFile() ? readFileSync(path, 'utf8') : '';
    if (!/^\s*job\s/m.test(source) || !/"traefik\./.test(source)) continue;
    try {
      jobs.set(relative(directory, path), { ...readJob(path, source), Namespace: 'default' });
    } catch (error) {
      total.unread += 1;
      lines.push(
        `${relative(directory, path)}: not counted, because it can't be parsed: ${String(error).split('\n', 2).join(' ')}`,
      );
    }
  }
  const all = [...jobs.values()];
  const settings = settingsFor(all);
  const services = [...jobs].flatMap(([file, job]) =>
    examine(job, all, settings).map(([name, reasons]) => ({ file, name, reasons })),
  );
  const served = services.filter(({ reasons }) => reasons.length === 0).length;
  total.served += served;
  total.routed += services.length;
  for (const { file, name, reasons } of services)
    for (const reason of new Set(reasons)) lines.push(`${file}: service "${name}": ${reason}`);
  console.log([`${directory}: ${percent(served, services.length)}`, ...lines].join('\n  '));
}
console.log(
  `\nServed unchanged: ${percent(total.served, total.routed)} of the routed services. Unparsed files: ${total.unread}.`,
);
process.exitCode = total.served >= targetShare * total.routed && total.routed > 0 ? 0 : 1;
