// SPDX-License-Identifier: MPL-2.0
// The access control page and its tabs.

import type { JSX } from 'preact';
import { type PageProps, to, useFrame, useTitle } from '../../app/index.ts';
import { Empty, PageHead, Tabs } from '../../design/index.ts';
import { accessTexts as texts } from '../../strings/security.ts';
import { Policies } from './policies/policies.tsx';
import { Roles } from './roles.tsx';
import { Sessions } from './sessions.tsx';
import { Tokens } from './tokens/tokens.tsx';
import { Who } from './who.tsx';

const views = ['tokens', 'roles', 'policies', 'who', 'sessions'] as const;
type View = (typeof views)[number];

/** The access control page: tokens, roles, policies, permission lookup and sessions. */
export function Page({ params, query }: PageProps): JSX.Element {
  const view = views.find((each) => each === params['view']) ?? 'tokens';
  useTitle(texts.views[view], texts.title);
  const { who } = useFrame();
  return (
    <>
      <PageHead title={texts.title} />
      {who.kind === 'open' ? (
        <Empty title={texts.off}>{texts.offHint}</Empty>
      ) : (
        <>
          <Tabs
            label={texts.parts}
            current={view}
            tabs={views.map((key) => ({ key, text: texts.views[key], href: to(`access-control/${key}`) }))}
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
    case 'who':
      return <Who query={query} />;
    case 'sessions':
      return <Sessions />;
  }
}
