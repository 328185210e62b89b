// The links to the user's sections, grouped by task. Many sections form a sidebar on a wide screen, and otherwise a row in the header.
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { groupTitles, sectionTitles, t } from './messages.ts';
import { routeTo } from './router.ts';
import type { Section } from './sections.ts';

/** The number of sections that fit into the header, beside the search, in every language. */
const ROW_SECTIONS_MAX = 4;

export function Navigation({ sections, current }: { sections: Section[], current: Section | undefined }): VNode {
  const navigation = useRef<HTMLElement>(null);
  // On a narrow screen, the navigation scrolls sideways.
  useLayoutEffect(() => {
    const link = navigation.current?.querySelector<HTMLElement>('[aria-current]');
    if (link) navigation.current?.scrollTo({ left: link.offsetLeft + (link.offsetWidth - innerWidth) / 2 });
  }, [current]);

  return (
    <nav ref={navigation} class={sections.length > ROW_SECTIONS_MAX ? 'sidebar' : undefined} aria-label={t.navigation}>
      {Object.entries(groupTitles).map(([group, title]) => {
        const members = sections.filter((section) => section.group === group);
        return members.length > 0 && (
          <div key={group} role="group" aria-label={title}>
            <span aria-hidden="true">{title}</span>
            {members.map((section) => <a key={section.id} href={routeTo([section.id])} aria-current={section === current ? 'page' : undefined}>{sectionTitles[section.id]}</a>)}
          </div>
        );
      })}
    </nav>
  );
}
