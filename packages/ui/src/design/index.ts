// SPDX-License-Identifier: MPL-2.0
// The design system: generic components and formatting. Independent of the API, routing and the session.
// /ui/design shows every component.

export { Badge, StatusIcon, type Tone } from './badge.tsx';
export { Button, CopyButton, LinkButton } from './button.tsx';
export { LineChart, Meter, type BarSegment, StackedBar, type Point } from './chart.tsx';
export { updateServerTime, nowMs, useNow } from './clock.ts';
export { ConfirmDialog, Dialog } from './dialog.tsx';
export { Checkbox, Field, type Option, SegmentedControl, Select } from './field.tsx';
export * from './format.ts';
export { Icon, type IconName } from './icon.tsx';
export { type Breadcrumb, type DescriptionItem, DescriptionList, Statistic, PageHeader, Section, type Tab, Tabs } from './layout.tsx';
export { EmptyState, Loading, Toasts, Notice, showToast } from './notice.tsx';
export { applyTheme, type Preferences, setPreference, getPreference, usePreference } from './preferences.ts';
export { type Column, Pager, type Sort, Table } from './table.tsx';
export { Time } from './time.tsx';
