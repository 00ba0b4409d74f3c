// SPDX-License-Identifier: MPL-2.0
// An app's releases.

import { type Operation, type ProjectRelease, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, IfPermitted, linkTo, useClusterActions } from '../../app/index.ts';
import { Badge, ConfirmDialog, LinkButton, nanosecondsToMs, Time, useClipped } from '../../design/index.ts';
import { statusBadge } from '../../objects/index.ts';
import { appStrings, releaseStrings as strings } from '../../strings/apps.ts';
import { inNamespace } from '../../strings/design.ts';
import { readableErrors } from '../../strings/error-list.ts';
import { type AppProps, appRouteInput, variableOf } from './view.ts';

interface ReleasesProps extends AppProps {
  readonly operations: readonly Operation[];
  readonly count?: number;
}

/** Lists an app's releases, or at first the newest `count` of them. */
export function Releases({ app, operations, count }: ReleasesProps): JSX.Element {
  const { shown, more } = useClipped(app.Releases ?? [], count ?? Infinity);
  return (
    <>
      <ul class="versions">
        {shown.map((release) => (
          <ReleaseLine
            key={release.Number}
            app={app}
            release={release}
            operation={operations.find(({ ID }) => ID === release.OperationID)}
          />
        ))}
      </ul>
      {more}
    </>
  );
}

/** A release that is being rolled out has not replaced the last successful one yet. */
const currentNumber = ({ Release, Releases: all }: AppProps['app']): number | undefined =>
  all?.[0]?.Status === 'running' ? all.find(({ Status }) => Status === 'successful')?.Number : Release;

function ReleaseLine({
  app,
  release,
  operation,
}: AppProps & {
  readonly release: ProjectRelease;
  readonly operation: Operation | undefined;
}): JSX.Element {
  const [isAsking, setAsking] = useState(false);
  const { change } = useClusterActions();
  const { Number: number, Kind, Status, By, Commit, Changes, CanRollBack } = release;
  const rollBack = (): Promise<unknown> =>
    client().value(routes.project.rollback, { ...appRouteInput(app), body: { Release: number } });
  return (
    <li>
      <div class="version-line">
        <strong>{strings.name(number)}</strong>
        <Badge plain {...statusBadge(Status)} />
        {number === currentNumber(app) && <span class="tag">{strings.current}</span>}
        {strings.kinds[Kind] && <span class="tag">{strings.kinds[Kind]}</span>}
        <span class="muted">
          <Time at={nanosecondsToMs(release.Time)} />
          {By && strings.by(By)}
        </span>
        {Commit && (
          <span class="muted">
            <code title={Commit}>{Commit.slice(0, 8)}</code> {Commit.endsWith('-dirty') && strings.dirty}
          </span>
        )}
        <div class="actions">
          {operation && (
            <LinkButton small kind="quiet" href={linkTo.operation(operation)}>
              {strings.steps}
            </LinkButton>
          )}
          <IfPermitted
            anyOf={[`read-logs on namespace ${app.Namespace}`, `read-fs on namespace ${app.Namespace}`]}
          >
            <LinkButton small kind="quiet" href={linkTo.app(app, 'logs', { release: String(number) })}>
              {appStrings.logs}
            </LinkButton>
          </IfPermitted>
          {release.UndoNames && <UndoEdit app={app} release={release} />}
          {CanRollBack && (
            <GuardedButton
              small
              icon="revert"
              permission={`project.rollback on namespace ${app.Namespace}`}
              label={strings.rollBackTo(number)}
              onClick={() => setAsking(true)}
            >
              {strings.rollBack}
            </GuardedButton>
          )}
        </div>
      </div>
      {Changes?.map((line) => (
        <p key={line} class="long">
          {line}
        </p>
      ))}
      {release.Error && <p class="muted long">{readableErrors(release.Error)}</p>}
      {isAsking && (
        <ConfirmDialog
          title={strings.rollBackTitle(inNamespace(app.ID, app.Namespace), number)}
          action={strings.rollBack}
          revision={app.Release}
          run={() => change(rollBack, strings.rollingBack(number))}
          onClose={() => setAsking(false)}
        >
          <p>{strings.rollBackHint}</p>
          {release.LeftData?.map((line) => (
            <p key={line} class="long">
              {line}
            </p>
          ))}
        </ConfirmDialog>
      )}
    </li>
  );
}

/** The button that undoes an edit of the environment, which a rollback would keep. */
function UndoEdit({ app, release }: AppProps & { readonly release: ProjectRelease }): JSX.Element {
  const [isAsking, setAsking] = useState(false);
  const { change } = useClusterActions();
  const body = { Items: null, Unset: null, Undo: release.Number };
  const undo = (): Promise<unknown> => client().value(routes.project.env, { ...appRouteInput(app), body });
  return (
    <>
      <GuardedButton
        small
        icon="revert"
        permission={`variable.put on ${variableOf(app)}`}
        label={strings.undoRelease(release.Number)}
        onClick={() => setAsking(true)}
      >
        {strings.undo}
      </GuardedButton>
      {isAsking && (
        <ConfirmDialog
          title={strings.undoTitle(inNamespace(app.ID, app.Namespace))}
          action={strings.undo}
          run={() => change(undo, strings.undoing(release.Number))}
          onClose={() => setAsking(false)}
        >
          <p>{strings.undoHint(release.UndoNames?.join(', ') ?? '')}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
