// SPDX-License-Identifier: MPL-2.0
// The link to the logs of one of an app's services.

import type { AttentionItem } from '@serai/api';
import type { JSX } from 'preact';
import { IfPermitted, linkTo } from '../../app/index.ts';
import { LinkButton } from '../../design/index.ts';
import { appStrings as strings } from '../../strings/apps.ts';
import type { AppProps } from './view.ts';

/** Links to a service's logs or its last lines before a crash, if the token may read them. */
export function LogsButton({
  app,
  service,
  release = '',
  lastLines,
}: AppProps & {
  readonly service: string;
  readonly release?: string;
  readonly lastLines?: AttentionItem['LastLines'];
}): JSX.Element {
  return (
    <IfPermitted anyOf={[`read-logs on namespace ${app.Namespace}`, `read-fs on namespace ${app.Namespace}`]}>
      <LinkButton
        small
        icon="logs"
        label={strings.logsOf(service || app.ID)}
        href={lastLines ? linkTo.lastLines(app, lastLines) : linkTo.app(app, 'logs', { service, release })}
      >
        <span class="if-wide">{strings.logs}</span>
      </LinkButton>
    </IfPermitted>
  );
}
