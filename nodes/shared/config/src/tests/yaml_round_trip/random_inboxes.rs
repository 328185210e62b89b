//! Generates random valid documents and settings for text channels.

use api_types::v1::{
    AnswerMode, ChannelCapacity, ChatSettings, EmailSettings, Inbox, InboxRoute, InboxType,
    InterruptionRules, MailOAuthClient, MailServer, MailTlsMode, Queue, SavedReply,
};

use super::RandomConfigGenerator;

impl RandomConfigGenerator {
    pub(super) fn text_queue(&mut self) -> Queue {
        let any: Queue = self.scalar_fields();
        Queue {
            name: self.name(),
            channel: self.0.i32(1..=3),
            skills: self.skill_requirements(),
            strategy: self.0.i32(1..=3),
            service_level_seconds: any.service_level_seconds.max(1),
            ring_seconds: any.ring_seconds,
            busy_delay_seconds: any.busy_delay_seconds,
            customer_idle_seconds: any.customer_idle_seconds,
            auto_close_seconds: any.auto_close_seconds,
            preferred_agent_seconds: any.preferred_agent_seconds,
            agent_idle_seconds: any.agent_idle_seconds,
            dispositions: any.dispositions,
            // The parser stores these defaults in every queue.
            answer: AnswerMode::OnEntry.into(),
            music: "music".to_owned(),
            unreachable_delay_seconds: 30,
            ..Queue::default()
        }
    }

    pub(super) fn channel_capacity(&mut self) -> Option<ChannelCapacity> {
        let capacity: ChannelCapacity = self.scalar_fields();
        (capacity != ChannelCapacity::default()).then_some(capacity)
    }

    pub(super) fn interruption_rules(&mut self) -> Option<InterruptionRules> {
        self.0.bool().then(|| InterruptionRules {
            chat: vec!["none".to_owned()],
            voice: self.list_of(1, |_| "email".to_owned()),
            ..InterruptionRules::default()
        })
    }

    pub(super) fn inbox(&mut self) -> Inbox {
        let mut inbox = Inbox {
            name: self.name(),
            r#type: self.0.i32(1..=4),
            route: Some(InboxRoute { queue: self.name(), flow: self.maybe_name() }),
            priority: self.0.u32(0..=9),
            skills: self.skill_requirements(),
            ..Inbox::default()
        };
        match inbox.r#type() {
            InboxType::Chat => {
                let (colour, identity_secret) = ("#1d4ed8".to_owned(), self.name());
                inbox.origins = vec!["https://shop.example.com".to_owned()];
                inbox.chat = Some(ChatSettings { colour, identity_secret, ..self.scalar_fields() });
            }
            InboxType::Sms => inbox.provider = self.name(),
            InboxType::Email => inbox.email = Some(self.email_settings()),
            InboxType::Api | InboxType::Voicemail | InboxType::Unspecified => {}
        }
        inbox
    }

    fn email_settings(&mut self) -> EmailSettings {
        let mut server = || MailServer {
            host: "mail.example.net".to_owned(),
            tls: MailTlsMode::Tls.into(),
            secret: self.name(),
            ..self.scalar_fields()
        };
        let (imap, mut smtp) = (server(), server());
        let oauth = self.0.bool().then(|| MailOAuthClient {
            token_url: "https://login.example.com/token".to_owned(),
            client: "cordboard".to_owned(),
            secret: self.name(),
            ..self.scalar_fields()
        });
        if oauth.is_some() {
            smtp.secret.clear();
        }
        let (address, imap, smtp) = ("help@example.com".to_owned(), Some(imap), Some(smtp));
        EmailSettings { address, imap, smtp, oauth, ..self.scalar_fields() }
    }

    pub(super) fn saved_reply(&mut self) -> SavedReply {
        let text = "Grüße: #1\nReply \"yes\".".to_owned();
        SavedReply { name: self.name(), text, ..self.scalar_fields() }
    }
}
