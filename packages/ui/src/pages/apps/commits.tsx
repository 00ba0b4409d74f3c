// SPDX-License-Identifier: MPL-2.0
// The commits of the Git source that releases an app.

import { type GitCommit, type GitSource, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo } from '../../app/index.ts';
import { Badge, Notice, parseTimestamp, Section, Time, useClipped } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { gitCommitBadge, Loaded } from '../../objects/index.ts';
import { releaseStrings } from '../../strings/apps.ts';
import { gitSourceStrings as strings } from '../../strings/git-sources.ts';

/** Number of commits that are shown at first. */
const shownCommits = 3;

/** Returns the Git source of an app, if it has one. The app need not exist yet. */
export function useGitSource({
  ID,
  Namespace,
}: {
  readonly ID: string;
  readonly Namespace: string;
}): GitSource | undefined {
  const { value } = useLive(routes.gitSources.list, { options: { namespace: Namespace } });
  return value?.find((source) => source.Namespace === Namespace && source.Project === ID);
}

/** Shows a Git source's commits with their logs, which its entry in a list lacks. */
export function Commits({
  source: { Name: name, Namespace: namespace },
}: {
  readonly source: GitSource;
}): JSX.Element {
  const result = useLive(routes.gitSources.get, { params: { name }, options: { namespace } });
  return (
    <Section title={strings.commits}>
      <Loaded result={result}>{(source) => <History source={source} />}</Loaded>
    </Section>
  );
}

function History({ source }: { readonly source: GitSource }): JSX.Element {
  const { shown, more } = useClipped(source.Commits ?? [], shownCommits);
  const { states } = strings;
  const isBlocked = source.Commits?.[0]?.State === 'blocked';
  return (
    <>
      <p class="muted long">
        {strings.origin(source.Name, [source.URL, source.Branch].filter(Boolean).join(' · '))}{' '}
        {source.Paused && <Badge tone="off" label={states.paused} />}
      </p>
      {source.Error !== '' && (
        <Notice
          tone={isBlocked ? 'warn' : 'bad'}
          title={isBlocked ? strings.commitStates['blocked'] : states.failing}
        >
          <pre class="lines long">{source.Error}</pre>
        </Notice>
      )}
      {source.Held?.map((text) => (
        <Notice key={text} tone="warn" title={states.held}>
          <pre class="lines long">{text}</pre>
        </Notice>
      ))}
      <ul class="versions">
        {shown.map((commit) => (
          <CommitLine key={commit.Number} source={source} commit={commit} />
        ))}
      </ul>
      {more}
    </>
  );
}

function CommitLine({
  source,
  commit,
}: {
  readonly source: GitSource;
  readonly commit: GitCommit;
}): JSX.Element {
  const { Commit, Subject, Reason, Release, Log } = commit;
  const app = { ID: source.Project ?? '', Namespace: source.Namespace };
  const at = parseTimestamp(commit.Fetched);
  return (
    <li>
      <div class="version-line">
        <code title={Commit}>{Commit.slice(0, 8)}</code>
        <Badge plain {...gitCommitBadge(commit)} />
        <strong class="long">{Subject}</strong>
        <span class="muted">{at !== undefined && <Time at={at} />}</span>
        {Release > 0 && <a href={linkTo.app(app, 'releases')}>{releaseStrings.name(Release)}</a>}
      </div>
      {Reason !== '' && !source.Error.includes(Reason) && <p class="muted long">{Reason}</p>}
      {Log !== '' && (
        <details>
          <summary aria-label={strings.logOf(Commit.slice(0, 8))}>{strings.log}</summary>
          <pre class="block lines long">{Log}</pre>
        </details>
      )}
    </li>
  );
}
