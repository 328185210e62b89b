# The same routes as in centre.yaml, through a sub-flow, a switch, a table and a flow for conversations.
{ kind: Switch, name: evacuation }
---
{ kind: Table, name: menu, rows: { "1": { queue: support }, "2": { queue: billing }, "5": { queue: reception } } }
---
kind: Flow
name: checks
steps:
  - { when: { switch: evacuation }, hang-up: { prompt: sorry } }
  - { when: { expr: "schedules.day.open" }, return: true }
  - hang-up: { prompt: closed }
---
kind: Flow
name: main
steps:
  - call: checks
  - ask: menu
    keys:
      1: { queue: { expr: "tables.menu['1'].queue" } }
      2: { queue: { expr: "tables.menu['2'].queue" } }
      3: { queue: returns }
      4: { callback: { queue: support, number: { expr: caller, allow: "+49*" } } }
      5: { queue: { expr: "tables.menu['5'].queue" } }
      6: { queue: unstaffed }
      7: { queue: accounts }
      8: { queue: advice }
      9: { queue: night }
    otherwise: hang-up
---
{ kind: Flow, name: sort, steps: [{ when: { expr: "channel == 'chat' && size(message.text) > 0" }, queue: chats }] }
---
# A chat that the flow has not routed would wait in a queue that nobody serves.
{ kind: Queue, name: unsorted, channel: chat }
---
{ kind: Inbox, name: website, type: chat, origins: ["https://shop.centre.test"], route: { flow: sort, queue: unsorted } }
