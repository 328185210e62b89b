//! Applies what the conversation hub has found out about the browsers of agents and chat visitors.

use core_types::v1::UpdateTextPresence;

use super::reassignment::release_agent;
use super::transitions::{self, Cause};
use crate::agents;
use crate::commands::{CommandAccepted, CommandReply};
use crate::context::Context;
use crate::router_state::TextClient;

/// Agents and chats that have gone in the meantime are skipped.
pub(crate) fn update_presence(cx: &mut Context, update: &UpdateTextPresence) -> CommandReply {
    let connected = update.connected_agents.iter().map(|name| (name, TextClient::Connected));
    let gone = update.disconnected_agents.iter().map(|name| (name, TextClient::Disconnected));
    for (name, client) in connected.chain(gone) {
        let Ok(agent) = cx.agent_key(name) else { continue };
        agents::set_text_client(cx, agent, client);
        if client == TextClient::Disconnected {
            release_agent(cx, agent);
            agents::start_offline_logout(cx, agent);
        }
    }

    for change in &update.visitors {
        let Some(key) = cx.conversations.find(change.conversation) else { continue };
        cx.conversations.update(key, |row| row.is_customer_away = change.away);
        if change.gone && cx.conversations[key].can_be_abandoned() {
            cx.conversations.update(key, |row| row.has_customer_left = true);
            transitions::close(cx, key, "caller", Cause::automatic("visitor-gone"));
        }
    }
    Ok(CommandAccepted)
}

/// A client that logs an agent in through the API may handle their conversations there too, so their
/// earlier browser no longer counts. After a login by phone, it still does.
pub(crate) fn forget_text_client(cx: &mut Context, name: &str) {
    if let Ok(agent) = cx.agent_key(name)
        && cx.router[agent].is_logged_out()
        && cx.router[agent].text_client == TextClient::Disconnected
    {
        agents::set_text_client(cx, agent, TextClient::Unknown);
    }
}
