// SPDX-License-Identifier: MPL-2.0
// The access control page and its tabs.

import type { JSX } from 'preact';
import { type PageProps, to, useFrame, usePermissions, useTitle } from '../../app/index.ts';
import { EmptyState, PageHeader, Tabs } from '../../design/index.ts';
import { accessStrings as strings } from '../../strings/security.ts';
import { AuthMethods } from './auth-methods.tsx';
import { Policies } from './policies/policies.tsx';
import { Roles } from './roles.tsx';
import { Sessions } from './sessions.tsx';
import { Tokens } from './tokens/tokens.tsx';
import { WhoCan } from './who-can.tsx';

const views = ['tokens', 'roles', 'policies', 'auth-methods', 'who', 'sessions'] as const;
type View = (typeof views)[number];

/** The access control page: tokens, roles, policies, permission lookup and sessions. */
export function Page({ params, query }: PageProps): JSX.Element {
  const view = views.find((each) => each === params['view']) ?? 'tokens';
  useTitle(strings.views[view], strings.title);
  const { user } = useFrame();
  const isLimited = usePermissions(['management']).deniedReason('management') !== undefined;
  const usable = views.filter((key) => !isLimited || key === 'sessions' || key === view);
  return (
    <>
      <PageHeader title={strings.title} />
      {user.kind === 'open' ? (
        <EmptyState title={strings.disabled}>{strings.disabledHint}</EmptyState>
      ) : (
        <>
          <Tabs
            label={strings.sections}
            current={view}
            tabs={usable.map((key) => ({ key, text: strings.views[key], href: to(`access-control/${key}`) }))}
          />
          <Part view={view} query={query} />
        </>
      )}
    </>
  );
}

function Part({ view, query }: { readonly view: View; readonly query: URLSearchParams }): JSX.Element {
  switch (view) {
    case 'tokens':
      return <Tokens />;
    case 'roles':
      return <Roles />;
    case 'policies':
      return <Policies />;
    case 'auth-methods':
      return <AuthMethods />;
    case 'who':
      return <WhoCan query={query} />;
    case 'sessions':
      return <Sessions />;
  }
}
