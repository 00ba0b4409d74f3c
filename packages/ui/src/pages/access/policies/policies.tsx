// SPDX-License-Identifier: MPL-2.0
// The Policies tab of the access control page.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, to, usePermissions } from '../../../app/index.ts';
import { EmptyState, LinkButton, Loading, Table } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { accessStrings as strings } from '../../../strings/security.ts';

/** Lists all ACL policies. */
export function Policies(): JSX.Element {
  const { value, error, retry } = useLive(routes.aclPolicies.list, {});
  const manages = usePermissions(['management']).deniedReason('management') === undefined;
  return (
    <>
      {manages && (
        <div class="row">
          <LinkButton kind="main" icon="plus" href={to('access-control/new-policy')}>
            {strings.newPolicy}
          </LinkButton>
        </div>
      )}
      {value === undefined &&
        (error === undefined ? <Loading /> : <ProblemNotice error={error} retry={retry} whole />)}
      {value !== undefined && (
        <Table
          label={strings.views.policies}
          rows={value ?? []}
          keyOf={({ Name }) => Name}
          href={({ Name }) => to(`access-control/policies/${encodeURIComponent(Name)}`)}
          columns={[
            { key: 'name', title: strings.columns.name, cell: ({ Name }) => Name },
            {
              key: 'description',
              title: strings.columns.description,
              cell: ({ Description }) => Description,
            },
          ]}
          empty={<EmptyState title={strings.noPolicies}>{strings.noPoliciesHint}</EmptyState>}
        />
      )}
    </>
  );
}
