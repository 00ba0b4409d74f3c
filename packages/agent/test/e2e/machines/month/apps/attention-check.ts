// SPDX-License-Identifier: MPL-2.0
// Checks that Serai reports each outage, that its advice works, and that it stops reporting what is over.

import { setTimeout as sleep } from 'node:timers/promises';
import type { AttentionItem } from '@serai/api';
import { eventually } from '../../../stage/program.ts';
import { concerns, deliveryMs, itemKey, longOutages, noticeMs, outageKinds, wasAlerted } from './outages.ts';
import { overlaps, timesText } from './rows.ts';
import type { Event, Scene } from './scene.ts';
import { operator } from './site.ts';
import { machineNames, parsePart, teams } from './steps.ts';

const sampleMs = 5_000;
/** How long a problem may stay listed after its advice was followed, in milliseconds. */
const repairMs = 60_000;
/** How long a problem may stay listed while everything works, in milliseconds. */
const staleMs = 180_000;

/** Returns the command that repairs a problem, if its advice has one. The kept data was given up on purpose. */
function repairOf({ Command, Next }: AttentionItem): string | undefined {
  const repairs = /^serai (backup (run|verify)|operator rebalance|job (eval|restart))\b/;
  return (
    /"(serai (?:backup dismiss|operation resolve) [^"]+)"/.exec(Next)?.[1] ??
    (repairs.test(Command) ? Command : undefined)
  );
}

export class AttentionCheck {
  readonly #scene: Scene;
  readonly #samples: { readonly at: number; readonly items: readonly AttentionItem[] }[] = [];
  readonly #judged = new Set<string>();
  /** The kinds of all actions and disturbances so far. */
  readonly #happened: string[] = [];
  #listedSince = new Map<string, number>();

  constructor(scene: Scene) {
    this.#scene = scene;
    // No server responds while all are off.
    const timer = setInterval(() => void this.#sample().catch(() => undefined), sampleMs);
    scene.setup.after(() => clearInterval(timer));
  }

  async #sample(): Promise<readonly AttentionItem[]> {
    const at = Date.now();
    const items = await this.#scene.observer.attention();
    const known = new Set(this.#samples.at(-1)?.items.map((each) => each.Severity + itemKey(each)));
    for (const item of items.filter((each) => !known.has(each.Severity + itemKey(each))))
      this.#scene.setup.log(
        `attention: ${item.Severity} ${itemKey(item)}: ${item.What}; ${item.Why}; ${item.Next}; ${item.Command}`,
      );
    this.#samples.push({ at, items });
    return items;
  }

  /** Judges the outages that have not been judged yet. */
  async checkOutages(): Promise<void> {
    const { setup, observer } = this.#scene;
    const entrances = teams.flatMap((name) => machineNames.map((machine) => ({ name, machine })));
    for (const { name, machine } of entrances) {
      const { ledger, downtimes } = this.#scene.teams[name];
      const wanted = downtimes.filter(({ isWanted }) => isWanted);
      const visits = ledger.visits
        .filter((visit) => visit.machine === machine)
        .map((visit) => ({
          ...visit,
          isDown: !visit.reply && !wanted.some((span) => overlaps(span, visit)),
        }));
      for (const outage of longOutages(visits).filter(({ from }) => this.#isNew(`${name} ${from}`))) {
        const text = `${name} was down through ${machine} ${timesText([outage])}`;
        setup.record('Outages of over a minute, by app and ingress', outage.to - outage.from);
        const isAlerted = (): boolean => wasAlerted(name, outage, observer.alerts());
        if (!isAlerted()) await sleep(Math.max(0, outage.from + noticeMs + deliveryMs - Date.now()));
        if (!isAlerted()) setup.find({ promise: 'alerts', text: `${text} without an alert` });
        // Serai learns of a recovery before the visitors do.
        const during = this.#samples.filter(
          ({ at }) => at > outage.from + noticeMs && at < outage.to - 2 * sampleMs,
        );
        if (during.some(({ items }) => !items.some((item) => concerns(name, item))))
          setup.find({ promise: 'alerts', text: `${text}, and attention did not list it` });
      }
    }
  }

  #isNew(key: string): boolean {
    return !this.#judged.has(key) && Boolean(this.#judged.add(key));
  }

  /** Repeats each restore that has left a volume without its data, as the advice says. */
  async repeatRestores(): Promise<Event[]> {
    const { site, setup, observer } = this.#scene;
    const events: Event[] = [];
    for (const { Kind, Severity, Namespace, ID, Command } of await this.#sample()) {
      const team = teams.find((name) => name === Namespace);
      const isBroken = Severity === 'high' && ['backup-not-loaded', 'volume-incomplete'].includes(Kind);
      if (!team || !isBroken || !Command.startsWith('serai volume restore')) continue;
      const newest = (await observer.volumes(team)).find((volume) => volume.ID === ID)?.Backups?.[0]?.ID;
      const effect = { kind: 'restore', id: /-backup=(\w{8})/.exec(Command)?.[1] ?? newest ?? '' } as const;
      const exit = await site.run({ context: team, namespace: team }, Command);
      if (exit.code !== 0)
        setup.find({ promise: 'advice', text: `"${Command}" exited with ${exit.code}: ${exit.output}` });
      setup.record(`Advice for ${Kind}`);
      events.push({
        part: parsePart(`${team}.restore`),
        effect,
        stops: [team],
        exit,
        from: exit.from,
        to: exit.to,
      });
    }
    return events;
  }

  /** Follows the advice for what is still listed although the apps work. Returns whether that was to rebalance. */
  async followAdvice(step: readonly Event[]): Promise<boolean> {
    const { setup } = this.#scene;
    this.#happened.push(...step.map(({ part }) => part.kind));
    const items = (await this.#sample()).filter(
      (item) => (item.Severity !== 'low' || this.#isPastOutage(item)) && !this.#isTrueHistory(item),
    );
    const now = Date.now();
    this.#listedSince = new Map(items.map(itemKey).map((key) => [key, this.#listedSince.get(key) ?? now]));
    for (const item of items) {
      const key = itemKey(item);
      const command = repairOf(item);
      if (command && !this.#judged.has(key)) await this.#repair(item, command);
      else if (now - (this.#listedSince.get(key) ?? now) > staleMs && this.#isNew(key))
        setup.find({
          promise: 'advice',
          text: `everything works, but attention still says: ${item.What}; ${item.Why}`,
        });
    }
    return items.some(({ Kind }) => Kind === 'job-concentrated');
  }

  /** Waits until each problem that is still listed is gone, or has been reported as stale. */
  async finish(): Promise<void> {
    const end = Date.now() + staleMs + repairMs;
    while (Date.now() < end && this.#listedSince.keys().some((key) => !this.#judged.has(key))) {
      await sleep(sampleMs);
      await this.followAdvice([]);
    }
  }

  async #repair(item: AttentionItem, command: string): Promise<void> {
    const { site, setup } = this.#scene;
    const { code, output } = await site.run(operator, command);
    if (code !== 0) setup.find({ promise: 'advice', text: `"${command}" exited with ${code}: ${output}` });
    setup.record(`Advice for ${item.Kind}`);
    const isSame = (other: AttentionItem): boolean =>
      itemKey(other) === itemKey(item) && repairOf(other) === command;
    await eventually(
      'the problem is gone',
      repairMs,
      async () => !(await this.#sample()).some(isSame) || undefined,
    ).catch(() => {
      this.#judged.add(itemKey(item));
      setup.find({ promise: 'advice', text: `"${command}" did not repair "${item.What}": ${output}` });
    });
  }

  /** Whether an item says that an app does not serve, although it does. */
  #isPastOutage({ Kind, Namespace }: AttentionItem): boolean {
    return (
      outageKinds.includes(Kind) &&
      teams.some((name) => name === Namespace && this.#scene.teams[name].contents)
    );
  }

  /** Whether an item reports something that did happen, and that is documented to stay listed. */
  #isTrueHistory({ Kind, Namespace, What, Why }: AttentionItem): boolean {
    if (
      Namespace === 'blue' &&
      this.#scene.teams.blue.files.mail === 'broken' &&
      /\bmail\b/.test(`${What} ${Why}`)
    )
      return true;
    const count = (...kinds: string[]): number =>
      this.#happened.filter((kind) => kinds.includes(kind)).length;
    if (Kind === 'leader-flapping') return count('agent', 'power', 'cut', 'rescue', 'upgrade') > 1;
    const team = teams.find((name) => name === Namespace);
    return (
      team !== undefined && Kind === 'deployment-rolled-back' && this.#scene.teams[team].hasFailedRelease
    );
  }
}
