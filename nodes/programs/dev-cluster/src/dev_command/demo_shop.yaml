# The demo's web shop, whose agent blends calls, chats and e-mails. It has its own agent, because an unanswered chat would
# pause Anna during the first call.
kind: Queue
name: shop
title: Shop calls
wrap_up_seconds: 5
---
kind: Number
name: "5006"
title: Shop hotline
route: { queue: shop }
---
kind: Queue
name: web-support
title: Shop chat
channel: chat
wrap_up_seconds: 30
---
kind: Queue
name: shop-email
title: Shop e-mail
channel: email
wrap_up_seconds: 30
---
kind: Inbox
name: website
title: Shop website
type: chat
origins: [DESK_ORIGINS]
route: { queue: web-support }
chat: { title: Example shop, survey: "How was your chat with us?" }
---
# The demo has no mail server, so its simulated customers write through API inboxes.
kind: Inbox
name: shop-mailbox
title: Shop mailbox (simulated)
type: api
route: { queue: shop-email }
---
kind: Inbox
name: shop-messenger
title: Shop messenger (simulated)
type: api
route: { queue: web-support }
---
kind: Agent
name: maya
title: Maya Chen
password: maya-secret
team: north
queues: [shop, web-support, shop-email]
channels: { chat: 3, email: 2 }
---
kind: SavedReply
name: greeting
title: Greeting
shortcut: hi
text: Hello, and thank you for your message. How can I help you?
---
kind: SavedReply
name: order-number
title: Ask for the order number
shortcut: order
text: Could you tell me your order number? It is at the top of your confirmation e-mail.
---
kind: SavedReply
name: returns
title: Returns
shortcut: return
questions: [Can I send this back?, How do I return an item?, When will I get my refund?]
text: You can return any item within 30 days. We refund it within five working days of its arrival.
