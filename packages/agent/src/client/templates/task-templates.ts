// SPDX-License-Identifier: MPL-2.0
// Manages one task's templates over its lifetime: renders files and environment variables for each start, and notifies
// the running process of changes.

import type { Job, TaskGroup, Template } from '@serai/api';
import { AppError, type Clock, type Random, type Semaphore } from '#base';
import type { TaskSetup } from '#drivers';
import { taskDirName } from '#model';
import { bytesOfText, type TemplateEvaluator, textOfBytes } from '#template';
import { isUnreachable } from '../host/unreachable.ts';
import { nodeVariables, taskEnv } from '../task/env-builder.ts';
import { taskEvents } from '../task/task-events.ts';
import type { TaskContext, TaskRun } from '../task/task-hook.ts';
import { stopTimeMs } from '../task/task-view.ts';
import { type TemplateSettings, waitOf } from '../task/template-settings.ts';
import { keptServices, planChange } from './change-plan.ts';
import { firstRenderScripts, runChangeScripts, sendChangeSignal } from './change-scripts.ts';
import { DependencyWatcher } from './dependency-watcher.ts';
import { maxTemplateEnvBytes, parseEnvText } from './files/env-file.ts';
import { type FileTarget, TaskFiles } from './files/task-files.ts';
import { forTemplate, type NamespaceBudgets, TaskBudget } from './memory-budget.ts';
import { NotifiedDigests } from './notified-digests.ts';
import { RenderTimes, secretDelayMs } from './render-times.ts';
import { sourceReader, sourcesOf, targetOf } from './task-inputs.ts';
import { isTransient, listLabels, type Rendering, TaskRenderer } from './task-renderer.ts';
import type { TaskSources } from './task-sources.ts';
import { templateOutageGraceMs, UpdateStatus, updateProblem } from './update-status.ts';

/** Delay and minimum interval in milliseconds for task events about missing template data. */
const missingEventMs = 3_000;
/** Delay before a running task's template is rendered again after a transient failure, in milliseconds. */
const retryMs = 30_000;

/** What a client needs to render task `template` blocks: the template settings, data sources, evaluator and clock. */
export interface TemplateDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly templates: TemplateSettings;
  readonly sources: TaskSources;
  readonly evaluator: TemplateEvaluator;
  /** Whether `change_mode = "restart"` waits for a turn in a group. */
  readonly rollsRestarts?: (job: Job, group: TaskGroup) => boolean;
  /** Whether a start of the task would have to wait for Vault. */
  readonly waitsForVault?: (context: TaskContext) => Promise<boolean>;
  /** Aborted when the client stops. */
  readonly stopping: AbortSignal;
}

/**
 * The dependencies for rendering `template` blocks that all tasks on a client share, including the per-namespace memory
 * budgets and the limit on concurrent file reads.
 */
export interface SharedTemplateDependencies extends TemplateDependencies {
  readonly budgets: NamespaceBudgets;
  readonly fileReads: Semaphore;
}

interface TaskFile {
  readonly of: Template;
  readonly name: string;
  readonly source: Buffer;
  /** Undefined if the template only produces environment variables. */
  readonly target: FileTarget | undefined;
}

const listKeys = (keys: readonly string[]): string => listLabels(keys.map((key) => JSON.stringify(key)));

type Variables = Required<Pick<TaskSetup, 'env' | 'secretNames'>>;

/** Returns what templates have added to a setup. One that was rebuilt from the job has no `secretNames`, and lacks that. */
function variablesIn({ env, envBeforeTemplates = env, secretNames }: TaskSetup): Variables | undefined {
  const added = Object.fromEntries(
    Object.entries(env).filter(([name, value]) => envBeforeTemplates[name] !== value),
  );
  return secretNames && { env: added, secretNames: secretNames.filter((name) => Object.hasOwn(added, name)) };
}

/** Manages one task's `template` blocks over its lifetime, rendering them into files and environment variables. */
export class TaskTemplates {
  readonly #deps: TemplateDependencies;
  readonly #files: TaskFiles;
  readonly #all: readonly TaskFile[];
  readonly #renderer: TaskRenderer;
  readonly #times: RenderTimes;
  readonly #notified: NotifiedDigests;
  /** The digest of the output that was last written, by template. */
  readonly #written = new Map<string, string>();
  #env: TaskSetup['env'];
  readonly #status = new UpdateStatus();
  /** The error of the last rendering that failed. */
  #renderError: AppError | undefined;
  /** Output that could not be applied yet, with its deadline and when to try again, in monotonic time. */
  #unwritten:
    | { files: readonly TaskFile[]; error: AppError; deadlineMs: number; retryMs: number }
    | undefined;
  /** Monotonic time at which a queued rolling restart stops waiting for its turn, because the old secret expires. */
  #turnDeadlineMs = Infinity;
  /** True once the task has run with the templates' output. */
  #hasRun = false;
  /** True if the task was started before the agent restarted. */
  #isRecovered = false;
  /** The variables that the templates last gave a recovered task, if they are known. */
  #lastVariables: Variables | undefined;

  private constructor(parts: {
    readonly deps: TemplateDependencies;
    readonly files: TaskFiles;
    readonly all: readonly TaskFile[];
    readonly budget: TaskBudget;
    readonly notified: NotifiedDigests;
    readonly context: TaskContext;
    readonly setup: TaskSetup;
  }) {
    const { deps, all, budget, notified, context, setup } = parts;
    this.#deps = deps;
    this.#files = parts.files;
    this.#all = all;
    this.#notified = notified;
    this.#env = setup.env;
    this.#times = new RenderTimes(
      new Map(all.map(({ name, of }) => [name, waitOf(of.Wait, deps.templates)])),
    );
    const templates = all.map((file) => this.#rendering(file, context));
    this.#renderer = new TaskRenderer(templates, {
      budget,
      clock: deps.clock,
      secretDelayMs: (validForMs) => secretDelayMs(stopTimeMs(context), validForMs),
      watcher: (onChange) =>
        new DependencyWatcher({
          sources: sourcesOf(deps.sources, { context, setup, files: parts.files }),
          budget,
          retry: deps.templates.retry,
          clock: deps.clock,
          random: deps.random,
          log: context.log,
          stopping: deps.stopping,
          onChange,
        }),
    });
  }

  /** Reads the template sources. @throws AppError that names the unusable template */
  static async open(
    context: TaskContext,
    setup: TaskSetup,
    deps: SharedTemplateDependencies,
  ): Promise<TaskTemplates> {
    const files = new TaskFiles(context, { ...deps, sandbox: deps.templates.sandbox });
    const budget = new TaskBudget(deps.budgets, context.alloc.Namespace);
    // Only paths are interpolated: `${…}` in the text was handled when the job file was parsed.
    const { replace } = taskEnv(setup.env, context);
    try {
      const readSource = sourceReader(context, files, replace);
      const all: TaskFile[] = [];
      for (const [i, raw] of (context.task.Templates ?? []).entries()) {
        const of = { ...raw, DestPath: replace(raw.DestPath) };
        const name = raw.DestPath === '' ? `template ${i + 1}` : raw.DestPath;
        const source = await readSource(raw);
        forTemplate(name, () => budget.hold(source, source.length));
        all.push({ of, name, source, target: targetOf(of, { context, setup, files }) });
      }
      const notified = await NotifiedDigests.load(context.paths.stateDir, deps.random);
      return new TaskTemplates({ deps, files, all, budget, notified, context, setup });
    } catch (error) {
      budget.close();
      throw error;
    }
  }

  #rendering({ of, name, source }: TaskFile, context: TaskContext): Rendering {
    const { evaluator, templates, clock } = this.#deps;
    const { Namespace: namespace, JobID: job } = context.alloc;
    const { LeftDelim: left, RightDelim: right, ErrMissingKey: strict } = of;
    // Plain text needs no evaluator process.
    const isPlain = !source.includes(bytesOfText(left || '{{').subarray(0, 16));
    let reportedKeys = '';
    const render: Rendering['render'] = async (data, signal) => {
      if (isPlain) return { bytes: source, used: new Map(), missing: [], deleted: [], secrets: [] };
      const request = {
        source,
        options: { name, left, right, strict, denied: templates.denied },
        namespace,
        region: context.region,
        env: { ...nodeVariables(context), ...this.#env },
        nowMs: clock.nowMs(),
        seed: this.#notified.seed,
        data,
        isEnv: of.Envvars,
      };
      const result = await evaluator.render(request, { namespace, job, signal });
      context.redact(result.secrets);
      // Invalid output must fail here: in `prepare`, the running task would already have been stopped for it.
      if (of.Envvars && result.missing.length === 0 && result.bytes.length <= maxTemplateEnvBytes)
        parseEnvText(textOfBytes(result.bytes), name);
      if (result.missing.length > 0) return result;
      this.#rejectLostKeys(name, result.missingKeys ?? []);
      const keys = listKeys(result.missingKeys ?? []);
      if (keys !== '' && keys !== reportedKeys)
        context.emit(
          taskEvents.template(
            `${name} was rendered without a value for the missing key ${keys}. Add it to the secret or variable, or set error_on_missing_key = true to reject such output`,
          ),
        );
      reportedKeys = keys;
      return result;
    };
    return { name, render, once: of.Once ?? false };
  }

  /** @throws AppError if a template's output lacks a key that the output with which its task runs does not lack */
  #rejectLostKeys(name: string, missingKeys: readonly string[]): void {
    const before = this.#hasRun ? this.#notified.missingKeys.get(name) : undefined;
    const lost = before ? missingKeys.filter((key) => !before.includes(key)) : [];
    if (lost.length > 0)
      throw new AppError(
        'invalid',
        `template: ${name}: the key ${listKeys(lost)} is now missing. Add it to the secret or variable, or give it a default in the template`,
      );
    this.#notified.missingKeys.set(name, missingKeys);
  }

  /** Waits for all data, writes the files, and returns the variables for the next start. */
  async prepare(context: TaskContext, setup: TaskSetup): Promise<Variables> {
    this.#env = setup.env;
    this.#turnDeadlineMs = Infinity;
    // A template may read the token that was issued for this start.
    this.#renderer.refresh();
    await this.#complete(context);

    const { isComplete, hasFailed, failure } = this.#renderer;
    const problem = updateProblem(this.#renderer, { render: this.#renderError, write: undefined });
    if (problem && (!isComplete || hasFailed || failure))
      context.emit(taskEvents.template(`Restarting with the last output: ${problem.reason}`));
    const outputs = new Map<TaskFile, Buffer>();
    for (const file of this.#all) {
      const bytes = (await this.#earlierOutput(file, context.signal)) ?? this.#renderer.bytesOf(file.name);
      if (bytes) outputs.set(file, bytes);
    }
    const last = this.#all.some((file) => file.of.Envvars && !outputs.has(file))
      ? this.#lastVariables
      : undefined;
    const digests: Record<string, string> = {};
    let env: TaskSetup['env'] = last?.env ?? {};
    const secretNames = new Set(last?.secretNames);
    let envBytes = 0;
    for (const [file, bytes] of outputs) {
      if (file.target && !(await this.#isOnDisk(file, bytes))) await this.#write(file, bytes);
      if (last && !this.#hasNewOutput(file)) continue;
      envBytes += file.of.Envvars ? bytes.length : 0;
      if (envBytes > maxTemplateEnvBytes)
        throw new AppError(
          'invalid',
          `template: ${file.name}: the task's templates with env = true exceed the limit of ${maxTemplateEnvBytes} bytes; write large values to files`,
        );
      const added = file.of.Envvars ? parseEnvText(textOfBytes(bytes), file.name) : {};
      env = { ...env, ...added };
      // What is rendered anywhere else is on the disk already.
      if (!file.target || file.target.path.startsWith(`${taskDirName(context.task.Name)}/secrets/`))
        for (const name of Object.keys(added)) secretNames.add(name);
      digests[file.name] = this.#notified.digest(bytes);
      if (file.of.Once && this.#renderer.bytesOf(file.name) && !this.#renderer.isFinal(file.name))
        context.emit(
          taskEvents.template(
            `${file.name} is kept up to date despite "once", because it reads a secret that expires`,
          ),
        );
    }
    await this.#notified.record(digests, this.#renderer.lasting());
    this.#unwritten = undefined;
    const variables = { env, secretNames: [...secretNames] };
    this.#lastVariables &&= variables;
    return variables;
  }

  /** Remembers what an earlier agent started the task with, so that it can restart before the data is read again. */
  inherit(setup: TaskSetup): void {
    this.#lastVariables = variablesIn(setup);
  }

  #hasNewOutput({ name }: TaskFile): boolean {
    const bytes = this.#renderer.bytesOf(name);
    return bytes !== undefined && this.#notified.digest(bytes) !== this.#notified.of(name);
  }

  /** Whether a template's last output is known to hold neither the Vault token nor a secret that can stop working. */
  #isLasting({ name, source }: TaskFile, { task }: TaskContext): boolean {
    if (!task.Vault) return true;
    return (
      !source.includes('VAULT_TOKEN') && (this.#renderer.lasting()[name] ?? this.#notified.isLasting(name))
    );
  }

  /** Whether the task has run with output of these templates that it can start with again. */
  async #haveLastOutput(files: readonly TaskFile[], context: TaskContext): Promise<boolean> {
    if (!this.#hasRun || !files.every((file) => this.#isLasting(file, context))) return false;
    const areVariablesLasting = this.#all.every((file) => !file.of.Envvars || this.#isLasting(file, context));
    for (const file of files.filter(({ name }) => !this.#renderer.bytesOf(name))) {
      if (!this.#lastVariables || (file.target && !(await this.#files.exists(file.target)))) return false;
      // Without its file, the task gets the variables of its last start, including those of the other templates.
      if (file.of.Envvars && !areVariablesLasting && !(await this.#earlierOutput(file, context.signal)))
        return false;
    }
    return true;
  }

  /** Whether the task should restart with an earlier agent's output for the templates that have no new one. */
  async #mayReuseOutput(context: TaskContext): Promise<boolean> {
    const { sourceError, failure, hasExpiredValue } = this.#renderer;
    const lacking = this.#all.filter(({ name }) => !this.#renderer.bytesOf(name));
    const isDown = failure !== undefined || (sourceError !== undefined && isUnreachable(sourceError));
    if (hasExpiredValue || (!isDown && lacking.some(({ name }) => this.#renderer.isReading(name))))
      return false;
    if (sourceError?.code === 'denied' && lacking.some(({ of }) => !of.Once)) return false;
    return await this.#haveLastOutput(lacking, context);
  }

  /** Keeps the templates up to date until the process exits. */
  async keep(context: TaskContext, run: TaskRun): Promise<void> {
    this.#hasRun = true;
    if (run.recovered) this.#env = run.setup.env;
    run.renewed?.follow((renewed) => this.#renewVariables(renewed));
    if (run.recovered) {
      this.#isRecovered = true;
      await this.#catchUp(context);
      await this.#applyChanged(context, run);
    } else await runChangeScripts(firstRenderScripts(context.task), context, run, this.#deps.clock);
    for (;;) await this.#round(context, run);
  }

  close(): void {
    this.#renderer.close();
  }

  /** Renders the templates again that mention a variable whose value has changed. */
  #renewVariables(renewed: TaskSetup['env']): void {
    const changed = Object.keys(renewed).filter((name) => renewed[name] !== this.#env[name]);
    this.#env = { ...this.#env, ...renewed };
    const affected = this.#all.filter(({ source }) => changed.some((name) => source.includes(name)));
    if (affected.length > 0) this.#renderer.touch(new Set(affected.map(({ name }) => name)));
  }

  /** Renders after an agent restart. Templates whose data does not arrive must not hold up the others for long. */
  async #catchUp(context: TaskContext): Promise<void> {
    const { clock } = this.#deps;
    const endMs = clock.monotonicMs() + templateOutageGraceMs;
    while (!this.#renderer.isComplete && !this.#renderer.failure && clock.monotonicMs() < endMs) {
      await this.#renderAgain(context);
      if (this.#renderer.isComplete || this.#renderer.dirty().size > 0) continue;
      this.#report(context);
      await this.#changedWithin(Math.max(0, endMs - clock.monotonicMs()), context.signal);
    }
  }

  #failExhausted(run: TaskRun): boolean {
    const { failure } = this.#renderer;
    if (failure?.exhausted) run.process.fail(`Template failed: ${failure.error.message}`);
    return failure?.exhausted ?? false;
  }

  /** Waits once or renders once. */
  async #round(context: TaskContext, run: TaskRun): Promise<void> {
    const { signal } = context;
    const { clock } = this.#deps;
    if (this.#failExhausted(run)) {
      await this.#renderer.changed(signal);
      return;
    }
    const reportMs = this.#report(context);
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#turnDeadlineMs) {
      this.#turnDeadlineMs = Infinity;
      run.process.restart('A secret expires before the turn in a rolling restart');
      return;
    }
    const { names, nextMs } = this.#times.due(this.#renderer.dirty(), nowMs, this.#renderer.deadlines());
    const wakeMs = Math.min(
      nextMs ?? Infinity,
      reportMs ?? Infinity,
      this.#unwritten?.retryMs ?? Infinity,
      this.#turnDeadlineMs,
    );
    if (names.size === 0 && wakeMs > nowMs) {
      await this.#changedWithin(wakeMs === Infinity ? undefined : wakeMs - nowMs, signal);
      return;
    }
    const due = this.#renderer.withSharedSecrets(names);
    await this.#renderAgain(context, (name) => due.has(name));
    await this.#applyChanged(context, run);
  }

  /** Applies new output to a running task. Files that can't be written are retried later. */
  async #applyChanged(context: TaskContext, run: TaskRun): Promise<void> {
    const changed = this.#renderer.takeChanged();
    // A restarted agent renders `once` templates again, but the task keeps what it was started with.
    const files = this.#all.filter(
      (file) =>
        (changed.has(file.name) && !this.#renderer.isFinal(file.name)) ||
        this.#unwritten?.files.includes(file),
    );
    const deadlineMs = Math.min(this.#unwritten?.deadlineMs ?? Infinity, ...changed.values());
    const postpone = (rest: readonly TaskFile[], error: AppError): void => {
      this.#unwritten = { files: rest, error, deadlineMs, retryMs: this.#deps.clock.monotonicMs() + retryMs };
    };
    const restarting = files.filter(
      (file) => ['restart', 'rolling_restart'].includes(file.of.ChangeMode) && this.#hasNewOutput(file),
    );
    const obstacle = restarting.length > 0 ? await this.#startObstacle(context) : undefined;
    // The task may have exited while Vault was slow to respond.
    context.signal.throwIfAborted();
    try {
      await this.#apply(
        obstacle ? files.filter((file) => !restarting.includes(file)) : files,
        deadlineMs,
        context,
        run,
      );
      this.#unwritten = undefined;
      if (obstacle)
        postpone(
          restarting,
          new AppError('unavailable', `a restart is postponed until the task can start again: ${obstacle}`),
        );
    } catch (error) {
      context.signal.throwIfAborted();
      postpone(files, AppError.from(error));
    }
  }

  /** Returns why the task could not start if it were stopped now, if there is a reason. */
  async #startObstacle(context: TaskContext): Promise<string | undefined> {
    if (await this.#deps.waitsForVault?.(context)) return "its Vault token can't be renewed or replaced";
    const problem = updateProblem(this.#renderer, { render: this.#renderError, write: undefined });
    if (!problem) return undefined;
    const { failure, sourceError, hasExpiredValue, isComplete } = this.#renderer;
    const failed = this.#renderer.failed();
    const stale = this.#all.filter(({ name }) => failure !== undefined || failed.includes(name));
    const canStart =
      !context.task.RestartPolicy?.RenderTemplates &&
      !(sourceError && hasExpiredValue) &&
      (await this.#haveLastOutput(stale, context)) &&
      (isComplete || (await this.#mayReuseOutput(context)));
    return canStart ? undefined : problem.reason;
  }

  /** Renders for a running task, which a failure must not stop. */
  async #renderAgain(context: TaskContext, isDue?: (name: string) => boolean): Promise<void> {
    try {
      await this.#renderer.render(context.signal, isDue);
    } catch (error) {
      context.signal.throwIfAborted();
      this.#renderError = AppError.from(error);
      this.#report(context);
      if (isTransient(error)) await this.#deps.clock.sleep(retryMs, context.signal);
    }
  }

  /** Emits a task event if updates have stopped or resumed. Returns the monotonic time of the next check, if any. */
  #report({ log, emit }: TaskContext): number | undefined {
    const problem = updateProblem(this.#renderer, {
      render: this.#renderError,
      write: this.#unwritten?.error,
    });
    // Whether the data is still missing is known only after the next rendering.
    const isUndecided = !problem && this.#renderer.isCatchingUp;
    const { message, nextMs } = isUndecided
      ? {}
      : this.#status.observe(problem, this.#deps.clock.monotonicMs());
    if (message !== undefined && problem)
      log.warn('a template could not be rendered again', { reason: problem.reason });
    if (message !== undefined) emit(taskEvents.template(message));
    const deleted = this.#renderer.takeDeletedText();
    if (deleted !== '')
      emit(
        taskEvents.template(
          `Deleted: ${deleted}. The task keeps the last value, but a new allocation would wait for it`,
        ),
      );
    return nextMs;
  }

  /** Resolves at the next change, or after `waitMs`. */
  async #changedWithin(waitMs: number | undefined, signal: AbortSignal): Promise<void> {
    if (waitMs === undefined) {
      await this.#renderer.changed(signal);
      return;
    }
    const done = new AbortController();
    const either = AbortSignal.any([signal, done.signal]);
    try {
      await Promise.race([this.#renderer.changed(either), this.#deps.clock.sleep(waitMs, either)]);
    } finally {
      done.abort();
    }
  }

  /** Renders for a start. Templates that fail are added to `kept` if their last output will do. */
  async #renderForStart(context: TaskContext, kept: Set<string>): Promise<void> {
    try {
      await this.#renderer.render(context.signal, (name) => !kept.has(name));
    } catch (error) {
      context.signal.throwIfAborted();
      const keptBefore = kept.size;
      for (const name of this.#renderer.failed()) kept.add(name);
      const files = this.#all.filter(({ name }) => kept.has(name));
      if (!(await this.#haveLastOutput(files, context))) throw error;
      this.#renderError = AppError.from(error);
      // The rendering has stopped at the template that failed.
      if (kept.size > keptBefore) return await this.#renderForStart(context, kept);
    }
    const { failure, hasExpiredValue } = this.#renderer;
    if (
      failure &&
      (failure.exhausted || hasExpiredValue || !(await this.#haveLastOutput(this.#all, context)))
    )
      throw failure.error;
  }

  /** Renders until every template has output or the last one will do, and reports missing data in task events. */
  async #complete(context: TaskContext): Promise<void> {
    const { clock } = this.#deps;
    const { signal } = context;
    const kept = new Set<string>();
    let reported = '';
    let nextEventMs = clock.monotonicMs() + missingEventMs;
    for (;;) {
      signal.throwIfAborted();
      // A replacement that arrives during the rendering needs another one.
      const hadExpiredValue = this.#renderer.hasExpiredValue;
      await this.#renderForStart(context, kept);
      const { isComplete, isCatchingUp, hasExpiredValue, sourceError, readsFiles } = this.#renderer;
      const isDone = isComplete && !isCatchingUp && !hasExpiredValue && !hadExpiredValue;
      const changed = isDone || readsFiles ? this.#renderer.takeChanged() : new Set();
      if (isDone) return;
      // Another template may be waiting for one of these files.
      for (const file of this.#all) if (changed.has(file.name)) await this.#write(file, this.#bytes(file));
      const mayReuse = !isComplete && (await this.#mayReuseOutput(context));
      const canRender = this.#renderer
        .dirty()
        .keys()
        .some((name) => !kept.has(name));
      if (canRender || hadExpiredValue !== this.#renderer.hasExpiredValue) continue;
      if (mayReuse) return;
      const nowMs = clock.monotonicMs();
      if (nowMs >= nextEventMs) {
        const missing =
          this.#renderer.missingText() ||
          `a replacement for an expired secret${sourceError ? ` (${sourceError.message})` : ''}`;
        const text = `${this.#renderer.awaitsVariable ? 'Still reading' : 'Missing'}: ${missing}`;
        if (text !== reported) context.emit(taskEvents.template(text));
        reported = text;
        nextEventMs = nowMs + missingEventMs;
      }
      await this.#changedWithin(nextEventMs - nowMs, signal);
    }
  }

  /** Writes the changed files, then notifies the process, by `deadlineMs` at the latest. */
  async #apply(
    files: readonly TaskFile[],
    deadlineMs: number,
    context: TaskContext,
    run: TaskRun,
  ): Promise<void> {
    const digests: Record<string, string> = {};
    const changed: Template[] = [];
    const { job, group, task } = context;
    const rolls = !task.Lifecycle && this.#deps.rollsRestarts?.(job, group);
    for (const file of files) {
      const bytes = this.#bytes(file);
      const digest = this.#notified.digest(bytes);
      // A task that was taken over from Nomad has no digests. It knows what its files hold.
      if (
        this.#notified.of(file.name) === undefined &&
        file.target &&
        (await this.#files.holds(file.target, bytes))
      )
        await this.#notified.record({ [file.name]: digest });
      await this.#write(file, bytes);
      if (this.#notified.of(file.name) === digest) continue;
      const ChangeMode = rolls && file.of.ChangeMode === 'restart' ? 'rolling_restart' : file.of.ChangeMode;
      // Left unrecorded, a restart that is still queued is requested again after an agent restart.
      if (ChangeMode !== 'rolling_restart') digests[file.name] = digest;
      changed.push({ ...file.of, ChangeMode });
    }
    if (changed.length === 0) return;
    const { restart, signals, scripts, splayMs } = planChange(changed);
    const { clock } = this.#deps;
    if (splayMs > 0) await this.#splay(Math.min(splayMs, deadlineMs - clock.monotonicMs()), context);
    context.signal.throwIfAborted();
    const kept = keptServices(files, (name) => this.#renderer.dependenciesOf(name));
    if (restart) run.process.restart('Template with change_mode restart re-rendered', { kept });
    else if (changed.some(({ ChangeMode }) => ChangeMode === 'rolling_restart')) {
      this.#turnDeadlineMs = Math.min(this.#turnDeadlineMs, deadlineMs);
      run.process.restartInTurn?.(context.signal, kept);
    }
    for (const signal of signals) await sendChangeSignal(signal, context, run);
    await runChangeScripts(scripts, context, run, clock);
    // A restart records its own digests in `prepare`.
    if (!restart) await this.#notified.record(digests, this.#renderer.lasting());
  }

  /** Waits for a random part of `maxMs`, but not beyond the deadline of a secret that is replaced meanwhile. */
  async #splay(maxMs: number, context: TaskContext): Promise<void> {
    const { clock, random } = this.#deps;
    const splayEndMs = clock.monotonicMs() + maxMs * random.float();
    for (;;) {
      const reportMs = this.#report(context) ?? Infinity;
      const endMs = Math.min(splayEndMs, ...this.#renderer.deadlines().values());
      const nowMs = clock.monotonicMs();
      if (nowMs >= endMs) return;
      await this.#changedWithin(Math.min(endMs, reportMs) - nowMs, context.signal);
    }
  }

  async #write({ name, target }: TaskFile, bytes: Buffer): Promise<void> {
    if (!target) return;
    await this.#files.write(target, bytes);
    this.#written.set(name, this.#notified.digest(bytes));
  }

  /** Whether this output was written before and its file still exists. A restart keeps what the task has changed in it. */
  async #isOnDisk({ name, target }: TaskFile, bytes: Buffer): Promise<boolean> {
    const isSame = this.#written.get(name) === this.#notified.digest(bytes);
    return isSame && target !== undefined && (await this.#files.exists(target));
  }

  /** Returns an earlier agent's output of a template that has `once` or no new output, if its file is unchanged. */
  async #earlierOutput({ name, target }: TaskFile, signal: AbortSignal): Promise<Buffer | undefined> {
    const isNeeded = this.#renderer.isFinal(name) || !this.#renderer.bytesOf(name);
    if (!this.#isRecovered || !target || !isNeeded) return undefined;
    const bytes = await this.#files.contentOf(target, signal);
    return bytes && this.#notified.digest(bytes) === this.#notified.of(name) ? bytes : undefined;
  }

  #bytes({ name }: TaskFile): Buffer {
    return this.#renderer.bytesOf(name) ?? Buffer.alloc(0);
  }
}
