// SPDX-License-Identifier: MPL-2.0
// How a page is built: its head, sections, facts and tabs.

import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { designTexts as texts } from '../strings/design.ts';

export interface Crumb {
  readonly text: string;
  readonly href: string;
}

interface HeadProps {
  readonly title: ComponentChildren;
  readonly crumbs?: readonly Crumb[];
  /** state, type: right of the title */
  readonly marks?: ComponentChildren;
  readonly actions?: ComponentChildren;
  /** one line below */
  readonly children?: ComponentChildren;
}

export function PageHead({ title, crumbs, marks, actions, children }: HeadProps): JSX.Element {
  return (
    <header class="page-head">
      {crumbs && crumbs.length > 0 && (
        <nav class="crumbs" aria-label={texts.crumbs}>
          {crumbs.map(({ text, href }) => (
            <a key={href} href={href}>
              {text}
            </a>
          ))}
        </nav>
      )}
      <div class="page-title">
        <h1 tabIndex={-1}>{title}</h1>
        {marks !== undefined && <div class="marks">{marks}</div>}
        {actions !== undefined && <div class="actions">{actions}</div>}
      </div>
      {children !== undefined && <div class="page-line">{children}</div>}
    </header>
  );
}

export function Section(props: {
  readonly title?: ComponentChildren;
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
  /** on a ground of its own */
  readonly card?: boolean;
}): JSX.Element {
  return (
    <section class={props.card ? 'section card' : 'section'}>
      {(props.title !== undefined || props.actions !== undefined) && (
        <div class="section-head">
          {props.title !== undefined && <h2>{props.title}</h2>}
          {props.actions !== undefined && <div class="actions">{props.actions}</div>}
        </div>
      )}
      {props.children}
    </section>
  );
}

export type Fact = readonly [name: string, value: ComponentChildren];

/** Names and values. Those without a value are left out. */
export function Facts({ facts }: { readonly facts: readonly (Fact | undefined)[] }): JSX.Element {
  return (
    <dl class="facts">
      {facts.map(
        (fact) =>
          fact !== undefined &&
          fact[1] !== undefined &&
          fact[1] !== '' && (
            <div key={fact[0]}>
              <dt>{fact[0]}</dt>
              <dd>{fact[1]}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

/** A number that matters, with its name. */
export function Figure(props: {
  readonly value: ComponentChildren;
  readonly name: string;
  readonly href?: string;
  readonly children?: ComponentChildren;
}): JSX.Element {
  const inner = (
    <>
      <strong>{props.value}</strong>
      <span>{props.name}</span>
      {props.children}
    </>
  );
  return props.href === undefined ? (
    <div class="figure">{inner}</div>
  ) : (
    <a class="figure" href={props.href}>
      {inner}
    </a>
  );
}

export interface Tab {
  readonly key: string;
  readonly text: string;
  readonly href: string;
  readonly count?: number | undefined;
}

/** Parts of a page that have addresses of their own. */
export function Tabs(props: {
  readonly label: string;
  readonly tabs: readonly Tab[];
  readonly current: string;
}): JSX.Element {
  const room = useRef<HTMLElement>(null);
  // On a narrow screen the chosen one may lie outside.
  useLayoutEffect(() => {
    const chosen = room.current?.querySelector<HTMLElement>('[aria-current]');
    if (room.current && chosen) room.current.scrollLeft = chosen.offsetLeft - chosen.offsetWidth;
  }, [props.current]);
  return (
    <nav class="tabs" aria-label={props.label} ref={room}>
      {props.tabs.map(({ key, text, href, count }) => (
        <a key={key} href={href} aria-current={key === props.current ? 'page' : undefined}>
          {text}
          {count !== undefined && count > 0 && <span class="count">{count}</span>}
        </a>
      ))}
    </nav>
  );
}
