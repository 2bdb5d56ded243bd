//! Gives a small number to each client with each account that it has had, by which its changes name both.
//!
//! Numbers stay for ever, and count for no quota. A client gets a further one only after a vote has given it another
//! account.

use super::Store;
use crate::tables::{self, Author, Change, PARTIES, PARTY_NUMBERS, Party, Signer};
use alloc::vec::Vec;
use synod_kernel::{ClientId, Encode};

fn party_entry(number: u64) -> Vec<u8> {
    [PARTIES, &number.to_be_bytes()].concat()
}

impl Party {
    /// The account, unless it is the client's own.
    pub(super) fn shared_account(self) -> Option<ClientId> {
        (self.account != self.client).then_some(self.account)
    }
}

impl Store<'_, '_> {
    /// The sender of the request, and its account. None without a retention.
    pub(super) fn sender(&self) -> Option<Party> {
        let recorder = self.tables.space().recorder()?;
        Some(Party { client: recorder.client(), account: recorder.account() })
    }

    /// The client of a change, and the account that has paid for it.
    pub(super) fn party_of(&self, author: &Author) -> Party {
        let last = self.tables.settings().party;
        match (author.signer, last) {
            (Signer::Named(client), _) => Party { client, account: client },
            (Signer::Numbered(number), Some((known, party))) if number == known => party,
            (Signer::Numbered(number), _) => {
                let party = tables::read(self.tables.get(&party_entry(number)).expect("a party keeps its number"));
                self.tables.settings().party = Some((number, party));
                party
            }
        }
    }

    /// The client in whose name a change was made.
    pub(super) fn client_of(&self, change: &Change) -> Option<ClientId> {
        change.author.as_ref().map(|author| self.party_of(author).client)
    }

    /// The number of a party, which is given now if the party has none.
    pub(super) fn number_of(&mut self, party: Party) -> u64 {
        if let Some((number, known)) = self.tables.settings().party
            && known == party
        {
            return number;
        }
        let entry = [PARTY_NUMBERS, party.client.as_bytes(), party.account.as_bytes()].concat();
        let number = match self.tables.get(&entry).map(tables::read) {
            Some(number) => number,
            None => {
                let last = self.tables.space().last(PARTIES, PARTY_NUMBERS);
                let last = last.map_or(0, |(entry, _)| u64::from_be_bytes(*entry.last_chunk().expect("written so")));
                let number = last + 1;
                self.tables.set(&party_entry(number), &party.to_bytes());
                self.tables.set(&entry, &number.to_bytes());
                number
            }
        };
        self.tables.settings().party = Some((number, party));
        number
    }
}
