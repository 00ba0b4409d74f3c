// SPDX-License-Identifier: MPL-2.0
// The Policies tab of the access control page.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, to, useMay } from '../../../app/index.ts';
import { Empty, LinkButton, Loading, Table } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { accessTexts as texts } from '../../../strings/security.ts';

/** Lists all ACL policies. */
export function Policies(): JSX.Element {
  const { value, error, again } = useLive(routes.aclPolicies.list, {});
  const manages = useMay(['management']).refused('management') === undefined;
  return (
    <>
      {manages && (
        <div class="row">
          <LinkButton kind="main" icon="plus" href={to('access-control/policies/new')}>
            {texts.newPolicy}
          </LinkButton>
        </div>
      )}
      {value === undefined &&
        (error === undefined ? <Loading /> : <ProblemNotice error={error} again={again} whole />)}
      {value !== undefined && (
        <Table
          label={texts.views.policies}
          rows={value ?? []}
          keyOf={({ Name }) => Name}
          href={({ Name }) => to(`access-control/policies/${encodeURIComponent(Name)}`)}
          columns={[
            { key: 'name', title: texts.columns.name, cell: ({ Name }) => Name },
            { key: 'description', title: texts.columns.description, cell: ({ Description }) => Description },
          ]}
          empty={<Empty title={texts.noPolicies}>{texts.noPoliciesHint}</Empty>}
        />
      )}
    </>
  );
}
