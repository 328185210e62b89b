# The support team. Its agents are on a break, so they have only what they pick.
{ kind: Queue, name: cases, channel: email, wrap_up_seconds: 0 }
---
{ kind: Inbox, name: messenger, type: api, mask_card_data: true, route: { queue: cases } }
---
{ kind: Queue, name: kiosk, channel: chat }
---
{ kind: Inbox, name: kiosk, type: chat, origins: ["https://shop.centre.test"], route: { queue: kiosk }, chat: { abandon_seconds: 40 } }
---
{ kind: Agent, name: ugo, queues: [cases], start: not-ready }
---
{ kind: Agent, name: vera, queues: [cases], start: not-ready }
---
{ kind: SavedReply, name: refunds, text: Refunds take five days., questions: [I want a refund] }
