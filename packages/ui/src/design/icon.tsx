// SPDX-License-Identifier: MPL-2.0
// The icon set, drawn on a 16-pixel grid. Icons are decorative and always have a text label.

import type { JSX } from 'preact';

const paths = {
  overview: 'M2.5 7.5 8 3l5.5 4.5M4 6.5V13h3V9.5h2V13h3V6.5',
  jobs: 'M8 2 14 5 8 8 2 5ZM2 8l6 3 6-3M2 11l6 3 6-3',
  allocations: 'M3 3h4v4H3ZM9 3h4v4H9ZM3 9h4v4H3ZM9 9h4v4H9Z',
  usage: 'M3 13V8M8 13V3M13 13V6',
  nodes: 'M2.5 3h11v4h-11ZM2.5 9h11v4h-11ZM5 5h.01M5 11h.01',
  servers:
    'M3 4.5c0-1 2.2-2 5-2s5 1 5 2-2.2 2-5 2-5-1-5-2ZM3 4.5v7c0 1 2.2 2 5 2s5-1 5-2v-7M3 8c0 1 2.2 2 5 2s5-1 5-2',
  services: 'M8 10a2 2 0 1 0 0-4 2 2 0 0 0 0 4ZM4.5 4.5a5 5 0 0 0 0 7M11.5 4.5a5 5 0 0 1 0 7',
  variables: 'M5 2.5C3.5 2.5 4.5 8 2.5 8c2 0 1 5.5 2.5 5.5M11 2.5c1.5 0 .5 5.5 2.5 5.5-2 0-1 5.5-2.5 5.5',
  volumes: 'M2.5 4h11v8h-11ZM5 9.5h3M11 9.5h.01',
  security: 'M8 2 13 4v4c0 3-2 5-5 6-3-1-5-3-5-6V4ZM6 8l1.5 1.5L10.5 6.5',
  access: 'M10 9a3.5 3.5 0 1 0-3.2-2L2.5 11.3V13.5h2.2V12h1.5v-1.5h1.3L8.7 9',
  certificate: 'M8 9.5a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7ZM6 9l-1 5 3-1.5L11 14l-1-5',
  events: 'M2 8h3l2-5 2.5 10L11.5 8H14',
  design: 'M3 3h10v10H3ZM3 7h10M7 7v6',
  search: 'M7 11.5a4.5 4.5 0 1 0 0-9 4.5 4.5 0 0 0 0 9ZM10.3 10.3 13.5 13.5',
  menu: 'M2.5 4.5h11M2.5 8h11M2.5 11.5h11',
  close: 'm4 4 8 8M12 4l-8 8',
  check: 'm3.5 8.5 3 3 6-7',
  right: 'm6 3.5 4.5 4.5L6 12.5',
  left: 'M10 3.5 5.5 8l4.5 4.5',
  down: 'M3.5 6 8 10.5 12.5 6',
  up: 'M3.5 10 8 5.5l4.5 4.5',
  plus: 'M8 3v10M3 8h10',
  minus: 'M3 8h10',
  play: 'M5 3.5v9l7-4.5Z',
  stop: 'M4 4h8v8H4Z',
  restart: 'M13 8a5 5 0 1 1-1.5-3.5M13 2.5v2.5h-2.5',
  revert: 'M3 6.5h6.5a3.5 3.5 0 0 1 0 7H6M5.5 4 3 6.5 5.5 9',
  edit: 'm3 13 .7-3L10.5 3.2l2.3 2.3L6 12.3ZM9 4.7 11.3 7',
  more: 'M3.5 8h.01M8 8h.01M12.5 8h.01',
  copy: 'M6 6h7v7H6ZM3.5 10H3V3h7v.5',
  external: 'M9 3h4v4M13 3 7.5 8.5M11 9.5V13H3V5h3.5',
  filter: 'M2.5 4h11M4.5 8h7M6.5 12h3',
  clock: 'M8 14A6 6 0 1 0 8 2a6 6 0 0 0 0 12ZM8 5v3l2 1.5',
  user: 'M8 8a2.7 2.7 0 1 0 0-5.4A2.7 2.7 0 0 0 8 8ZM2.8 13.5c.6-2.3 2.6-3.5 5.2-3.5s4.6 1.2 5.2 3.5',
  settings:
    'M2.5 5h6M11.5 5h2M2.5 11h2M7.5 11h6M10 6.5a1.5 1.5 0 1 0 0-3 1.5 1.5 0 0 0 0 3ZM6 12.5a1.5 1.5 0 1 0 0-3 1.5 1.5 0 0 0 0 3Z',
  terminal: 'M2.5 3.5h11v9h-11ZM5 6.5 6.8 8 5 9.5M8.5 10H11',
  logs: 'M4 2.5h8v11H4ZM6 5.5h4M6 8h4M6 10.5h2.5',
  files: 'M2.5 4h4l1.2 1.5h5.8V12.5h-11Z',
  download: 'M8 2.5v7.5M5 7l3 3 3-3M3 13.5h10',
  calendar: 'M3 4h10v9.5H3ZM3 7h10M5.5 2.5V5M10.5 2.5V5',
  scale: 'M3 13V9M8 13V6M13 13V3',
  deploy: 'M8 13.5V6M4.5 9 8 5.5 11.5 9M3 2.5h10',
  info: 'M8 14A6 6 0 1 0 8 2a6 6 0 0 0 0 12ZM8 7.5V11M8 5h.01',
  pin: 'M6 2.5h4l-.5 4 2 2.5h-7l2-2.5ZM8 9v4.5',
} as const;

/** The name of an icon in the web UI's icon set. */
export type IconName = keyof typeof paths;

/** A decorative SVG icon, hidden from screen readers. */
export function Icon({ name, size = 16 }: { readonly name: IconName; readonly size?: number }): JSX.Element {
  return (
    <svg class="icon" width={size} height={size} viewBox="0 0 16 16" aria-hidden="true" focusable="false">
      <path d={paths[name]} />
    </svg>
  );
}
